package upstream

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A virtualIP is the only endpoint of a pool with relays. Its next connections fail with err.
type virtualIP struct {
	*Pool
	err      error
	failures atomic.Int64
}

func newVirtualIP(t *testing.T, redials int, err error, failures int64) *virtualIP {
	v := &virtualIP{err: err}
	v.failures.Store(failures)
	probe := func(context.Context, netip.AddrPort) error { return v.connect() }
	v.Pool = New([]*Backend{{URI: "service", Addrs: looptest.Addrs("10.0.0.1:80"), Probe: probe}}, Options{Redials: redials}, discard)
	v.SetPeers(&fakePeers{members: []string{"a"}})
	t.Cleanup(v.Stop)
	return v
}

func (v *virtualIP) connect() error {
	if v.failures.Add(-1) >= 0 {
		return v.err
	}
	return nil
}

// A virtualClient records its direct dials and its error.
type virtualClient struct {
	at    *virtualIP
	lease Lease
	dials int
	err   error
}

func (c *virtualClient) OnAcquired(error) bool        { return true }
func (c *virtualClient) BeginWait() (time.Time, bool) { return time.Time{}, false }
func (c *virtualClient) MayRetry(error) bool          { return true }
func (c *virtualClient) OnUnserved(err error)         { c.err = err }
func (c *virtualClient) attempt() Attempt             { return Attempt{Lease: &c.lease, Caller: c} }

func (c *virtualClient) Dial() {
	if !c.lease.Endpoint().IsRelayed() {
		c.dials++
		if err := c.at.connect(); err != nil {
			c.attempt().Fail(HandshakeFailed, err)
			return
		}
	}
	c.lease.Connected(0)
}

func (v *virtualIP) serve() *virtualClient {
	c := &virtualClient{at: v, lease: v.NewLease(Request{})}
	c.attempt().Start()
	c.lease.Release()
	return c
}

func TestOneServerBehindAVirtualIPIsNoBrokenPath(t *testing.T) {
	for name, c := range map[string]struct {
		redials, dials int
		failures       int64
		err, want      error
		relayed        bool
	}{
		"without the option":  {failures: 1, dials: 1, relayed: true},
		"some servers refuse": {redials: 5, failures: 5, dials: 6},
		"all servers refuse":  {redials: 5, failures: 99, dials: 6, relayed: true},
		"a lost handshake":    {redials: 5, failures: 1, dials: 2, err: io.EOF},
		"is resent only once": {redials: 5, failures: 2, dials: 2, err: io.EOF, want: io.EOF},
	} {
		got := newVirtualIP(t, c.redials, cmp.Or[error](c.err, errOff), c.failures).serve()
		if relayed := got.lease.Endpoint().IsRelayed(); got.dials != c.dials || relayed != c.relayed || !errors.Is(got.err, c.want) {
			t.Errorf("%s: %d dials, relayed %v, error %v; want %+v", name, got.dials, relayed, got.err, c)
		}
	}
}

func TestLostHandshakeIsCountedAndNotRelayed(t *testing.T) {
	v := newVirtualIP(t, 5, errOff, 99)
	c := &virtualClient{at: v, lease: v.NewLease(Request{})}
	defer c.lease.Release()
	if err := c.lease.Acquire(); err != nil {
		t.Fatal(err)
	}
	c.attempt().Fail(HandshakeFailed, io.EOF)
	if lost := v.Endpoints()[0].Errors(LostError); lost != 1 || c.dials != 6 || c.err == nil {
		t.Errorf("%d lost, %d redials, error %v; want 1, 6 and an error", lost, c.dials, c.err)
	}
}

func TestDeadAddressIsNotRedialedUntilItReturns(t *testing.T) {
	v := newVirtualIP(t, 5, errOff, 0)
	v.SetPeers(nil)
	for i, step := range []struct{ failures, dials int }{{99, 6}, {99, 1}, {0, 1}, {3, 4}} {
		v.failures.Store(int64(step.failures))
		if got := v.serve().dials; got != step.dials {
			t.Errorf("client %d: %d dials, want %d", i, got, step.dials)
		}
	}
}

func TestProbesAndBlockingClientsRedial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtualIP(t, 5, errOff, 5)
		v.Start()
		if err := v.backends[0].Recheck(t.Context()); err != nil || v.NeedsRelay() {
			t.Errorf("the probe has failed: %v", err)
		}
		v.failures.Store(5)
		l := v.NewLease(Request{})
		defer l.Release()
		_, err := l.Connect(t.Context(), time.Time{}, func(context.Context, *Lease) (net.Conn, error) { return nil, v.connect() })
		if err != nil || l.Endpoint().IsRelayed() {
			t.Errorf("got a relay, or %v", err)
		}
	})
}
