package accept

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// queueSamples are emitted values, by the metric's name and the labels after the listener.
type queueSamples map[string]float64

func (s queueSamples) Value(m *metrics.Metric, v float64, labels ...string) {
	s[m.Name+strings.Join(labels[1:], "")] = v
}

func (queueSamples) Histogram(*metrics.Metric, []uint64, float64, ...string) {}

func TestOverloadedListenerRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	e, err := engine.New(engine.Options{Loops: 1, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Stop(context.Background()) })
	busy := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		<-t.Context().Done()
		return nil, t.Context().Err()
	}}
	k := &socket{shaker: engine.NewHandshaker(busy, engine.HandshakeOptions{Max: 1, Timeout: time.Hour})}
	ln, err := e.Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: k.shaker.Open(nil)})
	if err != nil {
		t.Fatal(err)
	}
	k.addr = ln.Addr()
	ls := &Listeners{sockets: []*socket{k, {}}}
	sample := func(name string) float64 {
		s := queueSamples{}
		k.measureQueue(s)
		return s[name]
	}

	ctx, leave := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer leave()
	for range 3 {
		clients.Go(func() {
			d := tls.Dialer{NetDialer: new(net.Dialer), Config: &tls.Config{ServerName: "localhost"}}
			_, _ = d.DialContext(ctx, "tcp", k.addr.String()) // fails when the client leaves
		})
	}
	testkit.Eventually(t, "two clients wait, and raise the alarm", func() bool {
		troubles := OverloadAlarms(ls, time.Now())
		return sample(metrics.TLSQueueLength.Name) == 2 && len(troubles) == 1 && troubles[0].Name == "tls_overloaded"
	})
	if delay := sample(metrics.TLSQueueDelay.Name); delay < pacing.MaxQueueDelay.Seconds() {
		t.Errorf("the oldest handshake has waited %v s, yet the alarm is raised", delay)
	}
	leave()
	testkit.Eventually(t, "both have left, and the alarm is cleared", func() bool {
		return sample(metrics.TLSQueueDropped.Name+"client_left") == 2 && len(OverloadAlarms(ls, time.Now())) == 0
	})
}
