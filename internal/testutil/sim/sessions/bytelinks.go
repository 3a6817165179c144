//go:build linux

package sessions

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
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

// An exchange is a link over HTTP/1.1: a chunked request body in one direction, and a chunked response in the other.
type exchange struct {
	byteStream
	head string // of the response, until it has been sent
}

func (e *exchange) write(message []byte) error {
	chunk := fmt.Appendf(nil, "%s%x\r\n%s\r\n", e.head, len(message), message)
	e.head = ""
	return e.byteStream.write(chunk)
}

func (e *exchange) close(verdict) error { return e.write(nil) }

// A responseBody reads the head of a response on its first use. Any status but 200 is an error.
type responseBody struct {
	in   *bufio.Reader
	body io.Reader
}

func (r *responseBody) open() error {
	response, err := http.ReadResponse(r.in, nil) //nolint:bodyclose // the link closes the connection
	if err != nil {
		return fmt.Errorf("response: %s", err.Error()) // an EOF here is no orderly end
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("response: %s", response.Status)
	}
	r.body = response.Body
	return nil
}

func (r *responseBody) Read(p []byte) (int, error) {
	if r.body == nil {
		if err := r.open(); err != nil {
			return 0, err
		}
	}
	return r.body.Read(p)
}

// An eventStream is the link of a client that reads server-sent events. It closes by leaving.
type eventStream struct {
	conn    net.Conn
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
