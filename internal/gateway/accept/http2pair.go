package accept

import (
	"errors"
	"net"
	"os"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/splice"
)

// A stream cannot leave its loop. Where a connection would go to another loop, one end
// of a pair of sockets does, and a joint carries the bytes to and fro.

var errShared = errors.New("other requests use the same socket")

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
