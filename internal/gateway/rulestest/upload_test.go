package rulestest

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// uploads are the paths on which a request body reaches a backend that does not respond to it.
var uploads = []path{
	{name: "http.proxy", carrier: streamPost, service: httpProxyTo("http", "stream")},
	{name: "http.proxy-tls", carrier: streamPost, service: httpProxyTo("http", "stream"), tls: true},
	{name: "proxy", carrier: streamPost, service: proxyTo("http")},
}

// withEndlessBody gives a request a body that begins with text and never ends. length is -1 for chunks.
func withEndlessBody(t testing.TB, text string, length int64) func(*http.Request) {
	rest, writer := io.Pipe()
	t.Cleanup(func() { _ = writer.Close() })
	return func(req *http.Request) {
		req.Body, req.GetBody, req.ContentLength = io.NopCloser(io.MultiReader(strings.NewReader(text), rest)), nil, length
	}
}

// startUpload sends the head and the beginning of a request, and returns its connection.
func (c *cell) startUpload(text string, length int64) *connection {
	conn := testkit.Must(c.dial(c.subject))
	req := c.request(c.subject, "POST", c.service.target, "")
	withEndlessBody(c.t, text, length)(req)
	go func() { _ = req.Write(conn) }() // which ends with the test
	return conn
}

func TestUploadEndsWithItsLogin(t *testing.T) {
	t.Parallel()
	for _, p := range uploads {
		for framing, length := range map[string]int64{"chunked": -1, "sized": 1 << 30} {
			t.Run(p.name+"/"+framing, func(t *testing.T) {
				t.Parallel()
				c := newCell(t, p)
				c.requireLogin()
				c.sessionTimeout = lifetime
				c.start()
				began := time.Now()
				conn := c.startUpload(strings.Repeat("x", 10_000), length)
				_ = conn.SetReadDeadline(time.Now().Add(*patience))
				if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
					t.Fatal("the upload outlives its login")
				}
				if took := time.Since(began); took < lifetime-tick {
					t.Errorf("ended after %v, want %v", took, lifetime)
				}
			})
		}
	}
}

func TestUploadEndsAtOnceWhenALoginIsNeeded(t *testing.T) {
	t.Parallel()
	c := newCell(t, uploads[0])
	c.start()
	conn := c.startUpload("first", -1)
	await(t, "the backend gets the first chunk", func() bool { return c.backend.received.String() == "first" })
	c.requireLogin()
	c.wantReported(c.reload(), true)
	_, _ = io.WriteString(conn, "c\r\n"+lateMessage+"\r\n0\r\n\r\n") // the connection is reset
	if !conn.isClosed() {
		t.Error("the upload has got a response")
	}
	c.wantNoMessages()
}

func TestQueuedUploadLeavesTheQueueWithItsClient(t *testing.T) {
	t.Parallel()
	for _, p := range uploads {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			p.state = queued
			c := newCell(t, p)
			c.start()
			c.startUpload("first", -1)
			await(t, "the backend is occupied", func() bool { return c.backend.received.String() == "first" })
			isWaiting := func() bool { return c.members[0].metric("gateway_upstream_waiting") == 1 }
			conn := c.startUpload(strings.Repeat("x", 4<<20), -1)
			// It holds 64 KiB, including the head, which bytesIn does not count.
			await(t, "the gateway has read as much as it holds", func() bool {
				return isWaiting() && strings.Contains(c.members[0].call("GET", "/api/v1/sessions?filter=bytesIn%3E64512", ""), conn.LocalAddr().String())
			})
			conn.reset()
			await(t, "the queue is empty", func() bool { return !isWaiting() })
		})
	}
}
