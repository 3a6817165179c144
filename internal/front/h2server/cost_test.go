//go:build !race

package h2server

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// An addressedConn counts the lookups of its local address, which are system calls on a socket.
type addressedConn struct {
	looptest.Conn
	lookups int
}

func (c *addressedConn) LocalAddr() netip.AddrPort {
	c.lookups++
	return netip.MustParseAddrPort("192.0.2.1:443")
}

func TestRequestCostsOnlyItsStream(t *testing.T) {
	conn := new(addressedConn)
	handler := &page{text: []byte("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: text/html\r\nX-A: b\r\nContent-Length: 2\r\n\r\nok")}
	c := NewWorker(new(looptest.Loop[session.Transport])).Open(conn, &Options{MaxHeadBytes: 64 << 10, Open: func(s *Stream) session.Handler {
		if handler.s = s; s.LocalAddr().Port() != 443 {
			t.Errorf("local address %v", s.LocalAddr())
		}
		return handler
	}})
	c.Data(http2.AppendSettings([]byte(http2.Preface)))

	const block = "\x82\x87\x04\x05/page\x01\x04host"
	h := http2.Header{Length: len(block), Type: http2.Headers, Flags: http2.EndHeaders | http2.EndStream, Stream: 1}
	request := append(h.Append(nil), block...)
	allocs := testkit.AllocsPerRun(100, func() {
		conn.Out.Reset()
		h.Put(request)
		h.Stream += 2
		if c.Data(request); handler.s.id != h.Stream-2 || conn.Out.Len() == 0 {
			t.Fatal("no response")
		}
	})
	if allocs > 1 || conn.lookups != 1 {
		t.Errorf("%v allocations for a request and %d lookups in all, want 1 and 1", allocs, conn.lookups)
	}
}
