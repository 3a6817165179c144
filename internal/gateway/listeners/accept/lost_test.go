package accept

import (
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// A client whose conversation panics, and one of whom nothing is known, are closed after a reload and
// counted, and so is a connection to a backend that the first one had.
func TestNobodyWaitsForEver(t *testing.T) {
	e, err := engine.New(engine.Options{Loops: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Stop(t.Context())
	port := netip.MustParseAddrPort("127.0.0.1:80")
	var peers []net.Conn
	var streams []KeptStream
	for _, port := range []netip.AddrPort{port, {}, port, port} {
		ends := testkit.Must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0))
		if err := syscall.SetNonblock(ends[1], true); err != nil {
			t.Fatal(err)
		}
		peer := os.NewFile(uintptr(ends[0]), "peer")
		peers = append(peers, testkit.Must(net.FileConn(peer)))
		peer.Close()
		streams = append(streams, KeptStream{Conn: engine.Kept{FD: ends[1], Port: port}})
	}
	client, backEnd, stays := 0, 1, 3
	thaw, _ := e.Freeze(func(l *engine.Loop) {
		p := &Passage{Loop: l, Streams: streams, Resumed: make([]bool, len(streams)), Panics: new(panics.Catcher)}
		if !p.Try(func() {
			p.Continue(stays, func(session.Transport) session.Handler { return session.Ignore{} })
		}) {
			t.Error("a conversation without a fault has one")
		}
		if p.Try(func() {
			p.Continue(client, func(session.Transport) session.Handler {
				p.Continue(backEnd, func(session.Transport) session.Handler { return session.Ignore{} })
				panic("on purpose")
			})
		}) {
			t.Error("a panic was not noticed")
		}
		if kept, lost := p.ResumeRest(nil, nil, nil); kept != 1 || lost != 2 {
			t.Errorf("%d connections kept, %d clients lost; want 1 and 2", kept, lost)
		}
	})
	thaw()
	for i, c := range peers[:stays] {
		_ = c.SetReadDeadline(time.Now().Add(testkit.Patience))
		if _, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("peer %d: %v, want the end", i, err)
		}
	}
	if _, err := peers[stays].Write([]byte("x")); err != nil {
		t.Errorf("the connection that goes on: %v", err)
	}
}
