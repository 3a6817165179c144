package nethttp

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"
)

// A connection that a loop lends after the end of the web server is closed.
func TestLentTooLate(t *testing.T) {
	w := NewServer(&Pages{Log: slog.New(slog.DiscardHandler)})
	near, far := net.Pipe()
	w.put(near)
	w.Stop(t.Context())
	later, rest := net.Pipe()
	w.put(later)
	for _, c := range []net.Conn{far, rest} {
		c.SetDeadline(time.Now().Add(10 * time.Second))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want the end", err)
		}
	}
}
