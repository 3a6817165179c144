package cluster

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestMemberMayOpenABurstOfRelays(t *testing.T) {
	withKey := func(o *Options) { o.Keys = [][]byte{[]byte("0123456789abcdef")} }
	a := begin(t, "127.0.0.1:0", withKey)
	b := begin(t, "127.0.0.1:0", withKey, seeded(a))
	a.await(t, "the link", of(LinkUp, b.Self()))
	a.HandleBackendRelays(func(*tls.Config) func(net.Conn) {
		return func(c net.Conn) { io.WriteString(c, "taken") }
	})
	var conns []net.Conn
	for range 2 * maxStreamsFrom {
		c := testkit.Must(net.Dial("tcp", a.Self().Addr.String()))
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(patience))
		conns = append(conns, c)
	}
	burst := func() int {
		a.mux.mu.Lock()
		defer a.mux.mu.Unlock()
		return a.mux.burst
	}
	testkit.Eventually(t, "the limit for strangers is exceeded", func() bool { return burst() > 0 })
	for _, c := range conns {
		c.Write([]byte{BackendRelayByte})
	}
	for i, c := range conns {
		if got, err := io.ReadAll(c); string(got) != "taken" {
			t.Fatalf("relay %d: got %q, %v", i, got, err)
		}
	}
	testkit.Eventually(t, "the places are free again", func() bool { return burst() == 0 })
}

func TestRelaysWaitForTheNewProcess(t *testing.T) {
	t.Parallel()
	withKey := func(o *Options) { o.Keys = [][]byte{[]byte("0123456789abcdef")} }
	old := begin(t, "127.0.0.1:0", withKey)
	past := old.Past()
	defer past.Close()
	old.Shutdown()
	var conns []net.Conn
	for _, first := range []byte{RelayByte, BackendRelayByte} {
		c := testkit.Must(net.Dial("tcp", old.Self().Addr.String()))
		t.Cleanup(func() { c.Close() })
		c.Write([]byte{first})
		conns = append(conns, c)
	}

	next := begin(t, old.Self().Addr.String(), withKey, func(o *Options) { o.Before = past })
	for i, c := range conns {
		c.SetDeadline(time.Now().Add(300 * time.Millisecond))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("relay %d has ended before it could be served: %v", i, err)
		}
	}
	handle := func(c net.Conn) { io.WriteString(c, "taken") }
	next.HandleRelays(handle)
	next.HandleBackendRelays(func(*tls.Config) func(net.Conn) { return handle })
	for i, c := range conns {
		c.SetDeadline(time.Now().Add(patience))
		if got, err := io.ReadAll(c); string(got) != "taken" {
			t.Errorf("relay %d: got %q, %v", i, got, err)
		}
	}
}
