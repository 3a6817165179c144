package accept

import (
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/splice"
)

// A stream cannot leave its loop. Where a connection would go to another loop, one end
// of a pair of sockets does, and a joint carries the bytes to and fro.

// Move implements [accepted]; see [stream.pair].
func (s stream) Move(*engine.Loop, []byte) { s.Abort() }

// pair puts a joint behind s and returns its far end.
func (s stream) pair() (accepted, error) {
	b := &joint{stream: splice.End{Conn: s.Stream, Framed: true}}
	splice.Join(&b.stream, &b.End)
	far, err := s.Loop().Pair(b.open)
	if err != nil {
		return nil, err
	}
	s.SetTimeout(0)
	s.SetHandler(&b.stream)
	s.Resume()
	return forwarded{accepted: far, client: s.RemoteAddr(), chain: CertificateOn(s), by: transport.HTTP2}, nil
}

// A joint splices a stream to a socket on its loop, and is the handler of the socket.
type joint struct {
	splice.End
	stream splice.End
}

func (b *joint) open(c *engine.Conn) engine.Handler {
	b.Conn = c
	return b
}

// EOF ends the stream: whoever serves the request half-closes only behind the response.
func (b *joint) EOF() { b.Close() }
