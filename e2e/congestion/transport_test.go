//go:build linux

package congestion

import (
	"errors"
	"io"
	"net"

	"github.com/gobwas/ws"
)

// A transport is an endpoint's connection. One goroutine calls receive, and one the methods that write.
type transport interface {
	// receive returns the next message or control frame. Its payload is valid until the next call.
	receive() (event, error)
	// send writes a message. It calls yield wherever a control frame may be written.
	send(op ws.OpCode, payload []byte, fragments int, yield func() error) error
	// control writes a ping or a pong, or returns [errors.ErrUnsupported].
	control(op ws.OpCode, payload []byte) error
	// close begins or answers the closing handshake.
	close(code ws.StatusCode) error
	// finish is called after the closing handshake.
	finish()
	// abort drops the connection. Safe for any goroutine.
	abort()
}

// An event is a whole message, or a control frame.
type event struct {
	op      ws.OpCode
	payload []byte
	code    ws.StatusCode // of a Close
}

// A byteStream is the transport of a TCP backend. Each read is a message, and a FIN is a Close with 1000.
type byteStream struct {
	conn net.Conn
	buf  [16 << 10]byte
}

func (s *byteStream) receive() (event, error) {
	switch n, err := s.conn.Read(s.buf[:]); {
	case n > 0:
		return event{op: ws.OpBinary, payload: s.buf[:n]}, nil
	case errors.Is(err, io.EOF):
		return event{op: ws.OpClose, code: ws.StatusNormalClosure}, nil
	default:
		return event{}, err
	}
}

func (s *byteStream) send(_ ws.OpCode, payload []byte, _ int, _ func() error) error {
	_, err := s.conn.Write(payload)
	return err
}

func (s *byteStream) control(ws.OpCode, []byte) error { return errors.ErrUnsupported }
func (s *byteStream) close(ws.StatusCode) error       { return closeWrite(s.conn) }
func (s *byteStream) finish()                         {}
func (s *byteStream) abort()                          { closeSocket(s.conn) }
