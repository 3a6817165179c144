package login

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

type simulatedServer struct{ *recovery.Server }

func (s simulatedServer) Login(ctx context.Context, _ *auth.Credentials) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	select {
	case <-time.After(s.Submit()):
		return []string{"user"}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

//ci:sequential
func TestRecoveryOfLogins(t *testing.T) {
	testkit.Slow(t)
	const ms = time.Millisecond
	for name, s := range map[string]recovery.Scenario{
		"parallel server": {Capacity: maxAsking, Timeout: 3 * time.Second, ServiceTime: time.Second},
		"full queue":      {Capacity: 8 * maxAsking, Timeout: 500 * ms, ServiceTime: 125 * ms, Only: recovery.Freeze},
		"pool of ten":     {Capacity: 100, Timeout: 3 * time.Second, ServiceTime: 100 * ms, Workers: 10},
		"slow pool":       {Capacity: 16, Timeout: 3 * time.Second, ServiceTime: 250 * ms, Workers: 4, Backlog: 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			recovery.Run(t, s, func(t *testing.T, server *recovery.Server) recovery.Attempt {
				r := &realm{
					loginCounts: new(loginCounts),
					Realm:       auth.Realm{Modules: []auth.Module{{Login: simulatedServer{server}}}}, ctx: t.Context(),
					queue: make(chan struct{}, maxLogins), asking: newLoginLimiter(maxAsking), down: outage.New(slog.New(slog.DiscardHandler), name),
				}
				t.Cleanup(r.end)
				return func(context.Context) bool { // a login goes on when its client leaves
					return r.check(auth.Client{}, []byte("Basic am9lOng="), nil).Status == auth.OK
				}
			})
		})
	}
}
