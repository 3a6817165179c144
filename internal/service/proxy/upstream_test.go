package proxy

import (
	"context"
	"net"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// One client waits for a silent backend. Those after him begin with the next one, until it is found to work again.
func TestSilentBackEndIsTriedLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Options{Targets: []Target{{Addrs: addrs("127.0.0.1:1")}, {Addrs: addrs("127.0.0.1:2")}, {Addrs: addrs("127.0.0.1:3")}}})
		arrives := func(answers string) (tried []string) {
			before := len(r.l.Dials)
			r.open("")
			for {
				d := r.l.Dials[len(r.l.Dials)-1]
				tried = append(tried, d.Remote.String()[len("127.0.0.1:"):])
				if tried[len(tried)-1] == answers {
					d.Connect()
					return tried
				}
				if time.Sleep(session.DialTimeout); len(tried) > 3 {
					t.Fatalf("tried %q", tried)
				}
				if d.Refuse(); len(r.l.Dials) != before+len(tried)+1 {
					t.Fatalf("given up after %q", tried)
				}
			}
		}
		for _, c := range []struct {
			answers string
			later   time.Duration
			want    []string
		}{
			{"3", 0, []string{"1", "2", "3"}},
			{"3", 0, []string{"3"}},
			{"1", 0, []string{"3", "1"}}, // all are tried, whatever was known
			{"1", 0, []string{"1"}},
			{"2", time.Minute, []string{"1", "2"}},
			{"1", time.Minute, []string{"2", "1"}},
			{"1", 0, []string{"1"}},
		} {
			time.Sleep(c.later)
			if got := arrives(c.answers); !slices.Equal(got, c.want) {
				t.Errorf("where %s answers: tried %q, want %q", c.answers, got, c.want)
			}
		}
	})
}

// Prepared connections are made to the address that can be connected.
func TestPreparedByNextAddress(t *testing.T) {
	r := newRig(t, Options{Strategy: mode.Prepared, Prepared: 1, Targets: []Target{{Addrs: addrs("127.0.0.1:1", backEnd)}}})
	r.s.Start()
	r.l.Settle()
	r.last(1).Refuse()
	r.last(2).Connect()
	if n, _ := r.s.Waiting(); n != 1 {
		t.Errorf("%d connections are ready, want 1", n)
	}
}

// A plain HTTP request gets to the second backend, however long the first one is silent.
func TestRequestBesideSilentBackEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		defer far.Close()
		silent := Target{Addrs: addrs("127.0.0.1:1", "127.0.0.1:2"), Dial: func(ctx context.Context, _ session.DialInfo) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}}
		works := Target{Addrs: addrs("127.0.0.1:3"), Dial: func(ctx context.Context, _ session.DialInfo) (net.Conn, error) { return near, ctx.Err() }}
		r := newRig(t, Options{Targets: []Target{silent, works}})
		for _, want := range []time.Duration{2 * session.DialTimeout, 0} {
			began := time.Now()
			if at, c, err := r.s.acquireConn(httptest.NewRequestWithContext(t.Context(), "GET", "/", nil), ""); c != near || err != nil || at.Backend().Index != 1 || time.Since(began) != want {
				t.Errorf("%v: %v after %v, want %v", at.Endpoint(), err, time.Since(began), want)
			}
		}
	})
}
