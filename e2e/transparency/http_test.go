//go:build linux

package transparency

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Static files, a REST API, streams and a WebSocket, compared in every header and byte. It needs only Go.
func TestTransparency(t *testing.T) {
	t.Parallel()
	httpApplication(t, harness.Patience).checkTransparency(t)
}

func TestTransparencyFailsOnRelease130(t *testing.T) {
	t.Parallel()
	httpApplication(t, 5*time.Second).checkFindsFaults(t,
		knownFault{none, "client | file /app.js | status", "403"},
		knownFault{pages, "client | PUT /api/items/1 | status", "403"},
		knownFault{pages, "client | PATCH /api/items/cross-origin | status", "403"},
		knownFault{grace, "client | POST /api/streams/gemini/ | body", "id:"},
		knownFault{grace, "backend | POST /api/live/events/leave | noticed", "false"},
		knownFault{compression, "client | POST /api/live/ndjson/finish | growth", "bytes"},
		knownFault{pages, "client | file /film.mp4 resumed | status", "200"},
	)
}

// mp4Header lets net/http find the media type on a machine without a table of them.
const mp4Header = "\x00\x00\x00\x10ftypmp42\x00\x00\x00\x00"

// httpApplication gives the backend the time notice to learn that a client has left.
func httpApplication(t *testing.T, notice time.Duration) application {
	return application{
		dist: folderWith(t, map[string]string{
			"index.html": "<!doctype html><title>app</title>", "app.js": "export default " + document, "film.mp4": mp4Header + document,
		}),
		run: func(t *testing.T, d *deployment) {
			c := newClient(t, d)
			c.loadFiles()
			c.callREST()
			c.readStreams(notice)
			c.chat()
		},
		want: map[string]string{
			"client | file /app.js | body":                            "SHA-256",
			"client | PATCH /api/items/1 | body":                      `"PATCH"`,
			"client | GET /api/documents/video.mp4?resume | status":   "206",
			"client | GET /api/documents/video.mp4?validate | status": "304",
			"client | POST /api/streams/text/ | body":                 sentence,
			"client | POST /api/live/events/crash | complete":         "false",
			"client | POST /api/live/events/finish | complete":        "true",
			"backend | POST /api/live/events/leave | noticed":         "true",
			"client | GET /api/socket | close":                        "4001",
		},
	}
}

// A client sends requests as a page of appHost would, and records the responses as they arrive.
type client struct {
	*deployment
	t         *testing.T
	roots     *x509.CertPool
	transport *http.Transport
}

func newClient(t *testing.T, d *deployment) *client {
	c := &client{deployment: d, t: t, roots: x509.NewCertPool()}
	_, authority := certificate(t)
	c.roots.AppendCertsFromPEM(harness.ReadFile(t, authority))
	c.transport = &http.Transport{DialContext: c.dial, TLSClientConfig: &tls.Config{RootCAs: c.roots}, ForceAttemptHTTP2: true, DisableCompression: true}
	t.Cleanup(c.transport.CloseIdleConnections)
	return c
}

func (c *client) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp4", "127.0.0.1:"+c.port)
}

// request takes its header as names and values in turn.
func (c *client) request(method, host, target, body string, header ...string) *http.Request {
	ctx, cancel := context.WithTimeout(c.t.Context(), harness.Patience)
	c.t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, method, c.origin(host)+target, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header.Set("Origin", c.origin(appHost))
	r.Header.Set("Accept-Encoding", "gzip")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return r
}

// exchange records the response to r, whose decoded body it passes to read. It returns the response's header.
func (c *client) exchange(step string, r *http.Request, read func(io.Reader) ([]byte, error)) http.Header {
	response, err := c.transport.RoundTrip(r)
	if err != nil {
		c.seen.add("client", step, "error", err)
		return nil
	}
	defer response.Body.Close()
	c.seen.add("client", step, "status", response.StatusCode)
	c.seen.addHeader("client", step, response.Header)
	var wire bytes.Buffer
	decoded := io.TeeReader(response.Body, &wire)
	if response.Header.Get("Content-Encoding") == "gzip" && r.Method != http.MethodHead {
		if decoded, err = gzip.NewReader(decoded); err != nil {
			c.seen.add("client", step, "error", err)
			return nil
		}
	}
	body, err := read(decoded)
	c.seen.add("client", step, "body", string(body))
	c.seen.add("client", step, "complete", err == nil)
	c.seen.add("client", step, "stalled", r.Context().Err() != nil)
	if growth := wire.Len() - len(body); growth > 0 {
		c.seen.add("client", step, "growth", fmt.Sprint(growth, " bytes"))
	}
	return response.Header
}

func (c *client) call(method, target, body string, header ...string) http.Header {
	return c.exchange(method+" "+target, c.request(method, appHost, target, body, header...), io.ReadAll)
}

func (c *client) loadFiles() {
	for _, target := range []string{"/", "/app.js", "/orders/42?tab=items", "/branch/feature%2Flogin", "/tree/.github/x"} {
		c.exchange("file "+target, c.request("GET", appHost, target, "", "Accept", "text/html,*/*"), io.ReadAll)
	}
	modified := c.exchange("file /film.mp4", c.request("GET", appHost, "/film.mp4", ""), io.ReadAll).Get("Last-Modified")
	c.exchange("file /film.mp4 resumed", c.request("GET", appHost, "/film.mp4", "", "Range", "bytes=100-", "If-Range", modified), io.ReadAll)
}

func (c *client) callREST() {
	header := []string{"Content-Type", "application/json", "Authorization", "Bearer token", "Cookie", "session=abc; theme=dark", "X-Trace", "1"}
	for _, method := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "QUERY", "PROPFIND"} {
		body := `{"name":"Zoë"}`
		if method == "GET" || method == "HEAD" {
			body = ""
		}
		c.call(method, "/api/items/1", body, header...)
		const target = "/api/items/cross-origin"
		c.exchange(method+" "+target, c.request(method, apiHost, target, body, header...), io.ReadAll)
	}
	c.call("GET", "/api/items/a%2Fb%20c?q=a+b&q=%26&empty=", "")
	c.call("PUT", "/api/items/large", strings.Repeat(document, 10))
	c.call("POST", "/api/login", "user=zoe")
	c.call("GET", "/api/gzipped", "")
	for _, code := range []string{"201", "204", "401", "404", "429", "500", "503"} {
		c.call("GET", "/api/status/"+code, "")
	}
	for _, target := range []string{"/api/documents/application.json", "/api/documents/video.mp4"} {
		tag := c.call("GET", target, "").Get("ETag")
		c.call("HEAD", target, "")
		c.call("GET", target+"?validate", "", "If-None-Match", tag)
		c.call("PUT", target+"?update", "{}", "If-Match", tag)
		c.call("GET", target+"?range", "", "Range", "bytes=100-4999")
		c.call("GET", target+"?identity", "", "Accept-Encoding", "identity")
	}
	c.call("GET", "/api/documents/video.mp4?resume", "", "Range", "bytes=100-", "If-Range", `"v1"`)
}

func (c *client) readStreams(notice time.Duration) {
	for name := range streams {
		c.call("POST", "/api/streams/"+name+"/", "{}", "Accept", "*/*")
		c.call("GET", "/api/streams/"+name+"/?accepts-events", "", "Accept", eventStream)
	}
	c.call("GET", "/api/streams/numbered/?returns&accepts-events", "", "Accept", eventStream, "Last-Event-ID", "0")
	for format := range liveFormats {
		c.readLive(format, "finish")
		c.readLive(format, "crash")
		step := c.readLive(format, "leave")
		select {
		case <-c.left:
			c.seen.add("backend", step, "noticed", true)
		case <-time.After(notice):
			c.seen.add("backend", step, "noticed", false)
		}
	}
}

// readLive acknowledges each piece of a live stream.
func (c *client) readLive(format, ending string) (step string) {
	target := "/api/live/" + format + "/" + ending
	step = "POST " + target
	c.exchange(step, c.request("POST", appHost, target, "{}"), func(r io.Reader) (body []byte, err error) {
		lines := bufio.NewReader(r)
		for pieces := 0; pieces < livePieces; {
			line, err := lines.ReadBytes('\n')
			if body = append(body, line...); err != nil {
				return body, err
			}
			if format == "ndjson" || len(line) == 1 {
				pieces++
				c.received <- struct{}{}
			}
		}
		if ending == "leave" {
			harness.Holds(harness.Patience, func() bool { return len(c.received) == 0 })
			time.Sleep(halfCloseWindow)
			return body, nil
		}
		rest, err := io.ReadAll(lines)
		return append(body, rest...), err
	})
	return step
}

func (c *client) chat() {
	const step = "GET /api/socket"
	dialer := ws.Dialer{
		NetDial: c.dial, TLSConfig: &tls.Config{RootCAs: c.roots}, Timeout: harness.Patience, Protocols: []string{"other", "chat"},
		Header: ws.HandshakeHeaderHTTP{"Origin": {c.origin(appHost)}, "Cookie": {"session=abc"}, "X-Trace": {"1"}},
		OnHeader: func(name, value []byte) error {
			c.seen.add("client", step, string(name), string(value))
			return nil
		},
	}
	conn, _, handshake, err := dialer.Dial(c.t.Context(), "ws"+strings.TrimPrefix(c.origin(appHost), "http")+"/api/socket")
	if err != nil {
		c.seen.add("client", step, "error", err)
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(harness.Patience))
	c.seen.add("client", step, "protocol", handshake.Protocol)
	for i, m := range []wsutil.Message{
		{OpCode: ws.OpText, Payload: []byte(sentence)}, {OpCode: ws.OpText},
		{OpCode: ws.OpBinary, Payload: bytes.Repeat([]byte{0, 255}, 300_000)}, {OpCode: ws.OpText, Payload: []byte("bye")},
	} {
		wsutil.WriteClientMessage(conn, m.OpCode, m.Payload)
		data, op, err := wsutil.ReadServerData(conn)
		if err != nil {
			c.seen.add("client", step, "close", err)
			return
		}
		c.seen.add("client", step, fmt.Sprint("message ", i), fmt.Sprintf("%d %s", op, data))
	}
}
