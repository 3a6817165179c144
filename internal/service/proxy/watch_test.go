package proxy

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"

	"github.com/kzfast/kzfast/internal/upstream"
)

const patience = 20 * time.Second

func noLeak(t *testing.T) {
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
}

// await is the next that the watch says.
func await(t *testing.T, said <-chan bool, want bool) {
	t.Helper()
	select {
	case got := <-said:
		if got != want {
			t.Fatalf("Available(%v), want %v", got, want)
		}
	case <-time.After(patience):
		t.Fatalf("no Available(%v)", want)
	}
}

// The watch says when the back end is gone and when it is back, each once.
func TestWatch(t *testing.T) {
	noLeak(t)
	at := freeport.At(t, "127.0.0.1")
	l, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	said := make(chan bool, 16)
	r := newRig(t, Options{
		Targets:  []Target{{Addrs: addrs(at)}},
		Upstream: upstream.Options{MaxBackoff: 10 * time.Millisecond, OnAvailability: func(up bool) { said <- up }},
	})
	r.s.Start()
	c, err := l.Accept() // the probe of the start
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	for range 2 {
		l.Close()
		for range 3 {
			r.open("")
			r.last(len(r.l.Dials)).Refuse()
		}
		await(t, said, false)
		if l, err = net.Listen("tcp", at); err != nil {
			t.Fatal(err)
		}
		await(t, said, true)
	}
	l.Close()
	r.s.Stop()
	for len(said) > 0 {
		// A wake-up of the last round may have met the closed listener.
		if up := <-said; up {
			t.Error("Available(true) without a back end")
		}
	}
}

// A back end that is down at the start is known before the first client, and
// Stop does not wait for it.
func TestWatchDownAtStart(t *testing.T) {
	noLeak(t)
	said := make(chan bool, 4)
	r := newRig(t, Options{
		Targets:  []Target{{Addrs: addrs()}, {Addrs: addrs(freeport.At(t, "127.0.0.1"))}},
		Upstream: upstream.Options{MaxBackoff: time.Hour, OnAvailability: func(up bool) { said <- up }},
	})
	r.s.Start()
	await(t, said, false)
	r.s.Stop()
	if len(said) != 0 {
		t.Error("the watch said more after the stop")
	}
}

// A single back end is tried by its clients alone, unless somebody wants to know.
func TestNoWatch(t *testing.T) {
	noLeak(t)
	r := newRig(t, Options{Targets: []Target{{Addrs: addrs(backEnd), Probe: func(context.Context, netip.AddrPort) error {
		t.Error("the back end is tried")
		return nil
	}}}})
	r.s.Start()
	r.open("")
	r.last(1).Refuse()
	r.open("")
	r.last(2).Connect()
	r.s.Stop()
	newRig(t, Options{}).s.Stop()
}

// A back end that can be connected but not spoken to is not back.
func TestWatchFinishesOpening(t *testing.T) {
	noLeak(t)
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	said, tries := make(chan bool, 16), make(chan error)
	r := newRig(t, Options{
		Targets: []Target{{Addrs: addrs(l.Addr().String()), Dial: func(ctx context.Context, _ session.DialInfo) (net.Conn, error) {
			select {
			case err := <-tries:
				c, _ := net.Pipe()
				return c, err
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}}},
		Upstream: upstream.Options{MaxBackoff: 10 * time.Millisecond, OnAvailability: func(up bool) { said <- up }},
	})
	r.s.Start()
	defer r.s.Stop()
	tries <- net.ErrClosed
	await(t, said, false)
	for range 3 {
		tries <- net.ErrClosed
	}
	if len(said) > 0 {
		t.Errorf("Available(%v) before the back end can be spoken to", <-said)
	}
	tries <- nil
	await(t, said, true)
}
