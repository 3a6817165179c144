//go:build linux

package harness

import (
	"bytes"
	"compress/flate"
	"crypto/rand"
	"io"
	"net/http"
	"strings"
	"testing"
)

// A ContextConn is a WebSocket client that uses permessage-deflate with context takeover in both directions.
type ContextConn struct {
	*WSConn
	text     string
	out      bytes.Buffer
	writer   *flate.Writer
	received []byte // received is the content of all messages so far.
}

// WithContext connects to an echo server at a path of m, which must agree to context takeover.
func WithContext(t *testing.T, m *Member, path string) *ContextConn {
	t.Helper()
	const extension = "permessage-deflate"
	conn, reply, err := Knock(Plain, m.Addr(), "ws://"+m.Addr()+path, "Sec-WebSocket-Extensions: "+extension)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if got := reply.Header.Get("Sec-WebSocket-Extensions"); reply.Status != http.StatusSwitchingProtocols || got != extension {
		t.Fatalf("got %d with the extensions %q, want 101 with %q", reply.Status, got, extension)
	}
	c := &ContextConn{WSConn: conn, text: "Grüße " + rand.Text() + rand.Text() + rand.Text() + rand.Text()}
	if c.writer, err = flate.NewWriter(&c.out, flate.BestCompression); err != nil {
		t.Fatal(err)
	}
	return c
}

// WantEchoes sends the same random text twice, and checks the echoes. Each message but the connection's first must be
// a short reference to an earlier one.
func (c *ContextConn) WantEchoes(t *testing.T) {
	t.Helper()
	const compressedText, flushTail, finalBlock = 0xc0 | OpText, "\x00\x00\xff\xff", "\x01\x00\x00\xff\xff"
	for range 2 {
		c.out.Reset()
		_, _ = io.WriteString(c.writer, c.text) // Writes to memory cannot fail.
		_ = c.writer.Flush()
		_ = c.SetDeadline(Deadline())
		c.Fragment(compressedText, bytes.TrimSuffix(c.out.Bytes(), []byte(flushTail)))
		first, payload, err := c.RawFrame()
		if err != nil || first != compressedText || c.received != nil && len(payload) > len(c.text)/4 {
			t.Fatalf("got the frame %#x %q, %v; want an echo that is compressed with context", first, payload, err)
		}
		echo, err := io.ReadAll(flate.NewReaderDict(strings.NewReader(string(payload)+flushTail+finalBlock), c.received))
		if err != nil || string(echo) != c.text {
			t.Fatalf("got %q, %v; want %q", echo, err, c.text)
		}
		c.received = append(c.received, echo...)
	}
}
