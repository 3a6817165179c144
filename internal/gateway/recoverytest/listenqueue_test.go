package recoverytest

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A listenQueue has a place for each connection that a backend has acknowledged and not yet served.
type listenQueue chan struct{}

// dial plays the kernel, which drops a SYN at a full queue and repeats it every second. It returns no connection.
func (q listenQueue) dial(ctx context.Context, l *upstream.Lease) (net.Conn, error) {
	const roundTrip, timeout = time.Millisecond, 10 * time.Second
	watch := l.DialInfo(nil).Pacing.Within(timeout).Watch(timeout)
	defer watch.Cancel()
	next, sent := watch.FirstCheckDelay(), 0
	for ctx.Err() == nil {
		if watch.Age() >= time.Duration(sent)*time.Second {
			sent++
			select {
			case q <- struct{}{}:
				time.Sleep(roundTrip)
				_, err := watch.Check(pacing.State{Connected: true, Acknowledged: true, RTT: roundTrip})
				return nil, err
			default:
			}
		}
		time.Sleep(next)
		var err error
		if next, err = watch.Check(pacing.State{Resent: sent > 1}); err != nil {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

func TestRecoveryOfPacedDials(t *testing.T) {
	testkit.Slow(t)
	recovery.Run(t, pooled, func(t *testing.T, server *recovery.Server) recovery.Attempt {
		backend := &upstream.Backend{URI: backendAddr, Addrs: looptest.Addrs(backendAddr), Probe: probe}
		pool := upstream.New([]*upstream.Backend{backend}, upstream.Options{}, slog.New(slog.DiscardHandler))
		t.Cleanup(pool.Stop)
		queue := make(listenQueue, 2*workers)
		return func(ctx context.Context) bool {
			lease := pool.NewLease(upstream.Request{})
			if _, err := lease.Connect(ctx, time.Time{}, queue.dial); err != nil {
				return false
			}
			defer lease.Release()
			server.Work()
			<-queue
			return true
		}
	})
}
