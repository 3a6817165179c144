//go:build linux

package sessions

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
)

// A byteStream is a link over TCP or TLS. It closes by a half-close.
type byteStream struct {
	conn   net.Conn
	in     io.Reader
	buffer []byte
}

func newByteStream(conn net.Conn) *byteStream {
	return &byteStream{conn: conn, in: bufio.NewReader(conn)}
}

func (s *byteStream) read(limit int) (piece, verdict) {
	n, err := s.in.Read(grow(&s.buffer, limit))
	if n > 0 || err == nil {
		return piece{data: s.buffer[:n]}, untold
	}
	return piece{}, verdictOf(err)
}

func (s *byteStream) write(message []byte) error {
	_, err := s.conn.Write(message)
	return err
}

func (s *byteStream) close(verdict) error { return closeWrite(s.conn) }

func (s *byteStream) finish() { s.conn.Close() }

func verdictOf(err error) verdict {
	if errors.Is(err, io.EOF) {
		return orderly
	}
	return broken
}

// closeWrite sends a FIN, behind TLS's close_notify if there is one.
func closeWrite(conn net.Conn) error {
	if secure, ok := conn.(*tls.Conn); ok {
		if err := secure.CloseWrite(); err != nil {
			return err
		}
		conn = secure.NetConn()
	}
	return conn.(interface{ CloseWrite() error }).CloseWrite()
}

// An eventStream is the link of a client that reads server-sent events. It closes by leaving.
type eventStream struct {
	conn    io.Closer // the connection, or a stream of HTTP/2
	lines   *bufio.Reader
	hasLeft bool
}

func (s *eventStream) read(int) (piece, verdict) {
	for {
		line, err := s.lines.ReadBytes('\n')
		if s.hasLeft {
			return piece{}, orderly
		}
		if err != nil {
			return piece{}, verdictOf(err)
		}
		if data, ok := bytes.CutPrefix(line, []byte("data:")); ok {
			return piece{bytes.TrimSpace(data), true}, untold
		}
	}
}

func (s *eventStream) write([]byte) error { return errors.ErrUnsupported }

func (s *eventStream) close(verdict) error {
	s.hasLeft = true
	return s.conn.Close()
}

func (s *eventStream) finish() {}
