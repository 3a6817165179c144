package accept

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/splice"
)

// A stream cannot leave its loop. Where a connection would, to net/http or to another loop, one end
// of a pair of sockets does, and a joint carries the bytes to and fro.

var errShared = errors.New("other requests use the same socket")

// Detach implements [session.Transport].
func (s stream) Detach() (net.Conn, error) {
	end, err := s.pair()
	if err != nil {
		return nil, err
	}
	return &lentStream{Conn: end, client: s.RemoteAddr()}, nil
}

// A lentStream is a stream that net/http has.
type lentStream struct {
	net.Conn
	client   netip.AddrPort
	answered atomic.Bool // in part at least
}

// RemoteAddr implements [net.Conn].
func (s *lentStream) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(s.client) }

// Read implements [net.Conn]. The joint closes its end only when the stream is over, so that is no half-close.
func (s *lentStream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if errors.Is(err, io.EOF) {
		err = &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	}
	return n, err
}

// Write implements [net.Conn].
func (s *lentStream) Write(p []byte) (int, error) {
	s.answered.Store(true)
	return s.Conn.Write(p)
}

// answerTime bounds the wait for a joint to read the end of an answer.
const answerTime = 500 * time.Millisecond

// Close implements [net.Conn]. Behind an answer it waits for the joint to close: that may still write content which nobody
// wants, and would lose the answer if it found the socket closed.
func (s *lentStream) Close() error {
	half, ok := s.Conn.(*net.UnixConn)
	if ok && s.answered.Load() && half.CloseWrite() == nil && s.SetReadDeadline(time.Now().Add(answerTime)) == nil {
		_, _ = io.Copy(io.Discard, s.Conn)
	}
	return s.Conn.Close()
}

// Move implements [accepted]; see [stream.moveTo].
func (s stream) Move(*engine.Loop, []byte) { s.Abort() }

// moveTo has another loop serve the request, of which prefix has been read.
func (s stream) moveTo(l *engine.Loop, w *front.Worker, p *front.Port, prefix []byte) {
	client, chain := s.RemoteAddr(), CertificateOn(s)
	end, err := s.pair()
	if err == nil {
		err = l.Attach(end, prefix, func(c *engine.Conn) engine.Handler { return w.Open(paired{forwarded{c, client, chain}}, p) })
	}
	if err != nil {
		s.Abort()
	}
}

// A paired is the end of a pair on another loop than its stream.
type paired struct{ forwarded }

// Detach implements [session.Transport]: what moves is not for net/http.
func (paired) Detach() (net.Conn, error) { return nil, errShared }

// pair puts a joint behind s and returns its far end.
func (s stream) pair() (net.Conn, error) {
	ends, err := socketPair()
	if err != nil {
		return nil, err
	}
	b := &joint{stream: splice.End{Conn: s.Stream, Framed: true}}
	splice.Join(&b.stream, &b.End)
	s.SetTimeout(0)
	s.SetHandler(&b.stream)
	s.Pause()
	if err = s.Loop().Attach(ends[0], nil, b.open); err != nil {
		ends[1].Close()
		return nil, err
	}
	return ends[1], nil
}

func socketPair() (ends [2]net.Conn, err error) {
	fds, err := engine.SocketPair()
	if err != nil {
		return ends, err
	}
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "pair")
		c, failed := net.FileConn(f)
		f.Close()
		if ends[i] = c; failed != nil {
			err = failed
		}
	}
	if err != nil {
		for _, c := range ends {
			if c != nil {
				c.Close()
			}
		}
	}
	return ends, err
}

// A joint splices a stream to a socket on its loop, and is the handler of the socket.
type joint struct {
	splice.End
	stream splice.End
}

func (b *joint) open(c *engine.Conn) engine.Handler {
	if b.stream.Conn == nil {
		return nil
	}
	b.Conn = c
	b.stream.Conn.Resume()
	return b
}

// EOF ends the stream: whoever serves the request half-closes only behind the response.
func (b *joint) EOF() { b.Close() }
