//go:build linux

package sessions

import (
	"context"
	"errors"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

// A wire is the TCP connections of one peer. It limits the rate at which they are read, and ends them all at once.
type wire struct {
	host           *world.Host
	process        *kernel.Process
	dialect        dialect
	http2          *http.ClientConn // of a client that speaks HTTP/2
	sockets        []*socket
	bytesPerSecond int       // 0 is no limit
	acceptsAt      time.Time // a backend leaves handshakes waiting until then
	backlogAt      time.Time // when the limit on the rate last held a read back
	isClosed       bool
}

// A socket is one connection of a wire.
type socket struct {
	net.Conn
	tcp      *net.TCPConn
	wire     *wire
	isPaced  bool // it carries a session, unlike a probe
	wasReset bool // Linux reports a reset only once, and perhaps to a write
}

func (w *wire) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if w.isClosed {
		return nil, net.ErrClosed
	}
	c, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	s := w.adopt(c)
	s.isPaced = true
	return s, nil
}

func (w *wire) adopt(c net.Conn) *socket {
	s := &socket{Conn: c, tcp: c.(*net.TCPConn), wire: w}
	w.sockets = append(w.sockets, s)
	return s
}

// closeWrite sends a FIN on every connection.
func (w *wire) closeWrite() {
	for _, s := range w.sockets {
		_ = s.CloseWrite() // some are closed already
	}
}

// reset aborts every connection, and makes no further one.
func (w *wire) reset() {
	for _, s := range w.sockets {
		_ = s.tcp.SetLinger(0) // some are closed already
	}
	w.closeAll()
}

// closeAll closes every connection, and makes no further one.
func (w *wire) closeAll() {
	w.isClosed = true
	for _, s := range w.sockets {
		s.Close()
	}
}

// Read takes at most half a second's worth of bytes, and then sleeps for the time that they cost.
func (s *socket) Read(p []byte) (int, error) {
	rate := 0
	if s.isPaced {
		rate = s.wire.bytesPerSecond
	}
	if rate > 0 {
		p = p[:min(len(p), rate/2)]
	}
	n, err := s.Conn.Read(p)
	if err != nil && s.wasReset {
		err = syscall.ECONNRESET
	}
	if rate > 0 {
		if n == len(p) {
			s.wire.backlogAt = time.Now()
		}
		time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
	}
	return n, err
}

func (s *socket) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	s.wasReset = s.wasReset || errors.Is(err, syscall.ECONNRESET)
	return n, err
}

// CloseWrite sends a FIN.
func (s *socket) CloseWrite() error { return s.tcp.CloseWrite() }

// A patientSocket ignores the 5 s that package tls gives its close_notify, which may wait behind data for a slow reader.
type patientSocket struct{ *socket }

// SetWriteDeadline does nothing.
func (patientSocket) SetWriteDeadline(time.Time) error { return nil }
