package client

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A slowConn receives 1 kB a second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 500)])
	time.Sleep(time.Duration(n) * time.Millisecond)
	return n, err
}

func TestPartOfATLSRecordIsASignOfLife(t *testing.T) {
	const size, pingBytes = 15_000, 6
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.host("b", nil)
		var pinged atomic.Bool
		o := w.options()
		o.TLS, o.AnswerTimeout = &tls.Config{InsecureSkipVerify: true}, time.Minute
		o.DialContext = func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			secure := tls.Server(theirs, &tls.Config{Certificates: donor.TLS.Certificates, DynamicRecordSizingDisabled: true, SessionTicketsDisabled: true})
			w.wg.Go(func() {
				w.run(secure, func(p *peer) {
					p.accept()
					w.wg.Go(func() { p.frame(wsproto.OpText, string(make([]byte, size))) })
					if _, err := io.ReadFull(p.in, make([]byte, 3*pingBytes)); err == nil {
						pinged.Store(true)
					}
					_, _ = io.Copy(io.Discard, p.in)
				})
			})
			return slowConn{ours}, nil
		}
		c := mustDial(t, "wss://b/", o)
		defer c.abandon()
		if m, err := c.Read(t.Context()); len(m.Data) != size {
			t.Errorf("got %d bytes, %v; want %d", len(m.Data), err, size)
		}
		if !pinged.Load() {
			t.Error("the client did not keep pinging during the download, so a gateway behind a buffering proxy would take it for idle")
		}
	})
}
