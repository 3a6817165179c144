//go:build linux

package webapp

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

// halfCloseWindow is an allowed difference in timing, which the client waits out. An HTTP/1.1 client that closes this soon
// after its request may only have half-closed, so a quiet backend learns of it 5 s later. No option changes that.
const halfCloseWindow = 250 * time.Millisecond

// mp4Header lets net/http find the media type on a machine without a table of them.
const mp4Header = "\x00\x00\x00\x10ftypmp42\x00\x00\x00\x00"

// HTTP has static files, a REST API, streams and a WebSocket, and records every header and byte. It needs only Go.
func HTTP(t *testing.T) Application {
	return Application{
		dist: folderWith(t, map[string]string{
			"index.html": "<!doctype html><title>app</title>", "app.js": "export default " + document, "film.mp4": mp4Header + document,
		}),
		run: func(t *testing.T, d *deployment) {
			c := newClient(t, d)
			c.loadFiles()
			c.callREST()
			c.readStreams()
			c.chat()
			d.recordFinalMetrics(t, keepAliveMetrics...)
		},
		want: map[string]string{
			"client | file /app.js | body":                            "SHA-256",
			"client | PATCH /api/items/1 | body":                      `"PATCH"`,
			"client | GET /api/documents/video.mp4?resume | status":   "206",
			"client | GET /api/documents/video.mp4?validate | status": "304",
			"client | POST /api/streams/text/ | body":                 sentence,
			"client | POST /api/live/events/crash | complete":         "false",
			"client | POST /api/live/events/finish | complete":        "true",
			"client | GET /api/socket | close":                        "4001",
		},
	}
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

func (c *client) readStreams() {
	for name := range streams {
		c.call("POST", "/api/streams/"+name+"/", "{}", "Accept", "*/*")
		c.call("GET", "/api/streams/"+name+"/?accepts-events", "", "Accept", eventStream)
	}
	c.call("GET", "/api/streams/numbered/?returns&accepts-events", "", "Accept", eventStream, "Last-Event-ID", "0")
	for format := range liveFormats {
		c.readLive(format, "finish")
		c.readLive(format, "crash")
		c.readLive(format, "leave")
	}
}

// readLive acknowledges each piece of a live stream.
func (c *client) readLive(format, ending string) {
	target := "/api/live/" + format + "/" + ending
	step := "POST " + target
	var awaitDeparture func()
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
			awaitDeparture = c.expectDeparture(c.t, step, c.left)
			time.Sleep(halfCloseWindow)
			return body, nil
		}
		rest, err := io.ReadAll(lines)
		return append(body, rest...), err
	})
	if awaitDeparture != nil {
		awaitDeparture()
	}
}

func (c *client) chat() {
	const step = "GET /api/socket"
	conn := c.openSocket(step, "/api/socket", "Cookie", "session=abc", "X-Trace", "1")
	if conn == nil {
		return
	}
	defer conn.Close()
	for i, m := range []wsutil.Message{
		{OpCode: ws.OpText, Payload: []byte(sentence)}, {OpCode: ws.OpText},
		{OpCode: ws.OpBinary, Payload: bytes.Repeat([]byte{0, 255}, 300_000)}, {OpCode: ws.OpText, Payload: []byte("bye")},
	} {
		wsutil.WriteClientMessage(conn, m.OpCode, m.Payload)
		data, op, err := wsutil.ReadServerData(conn)
		if err != nil {
			c.seen.add("client", step, "close", err)
			io.Copy(io.Discard, conn) // until the reply to the close frame has arrived
			return
		}
		c.seen.add("client", step, fmt.Sprint("message ", i), fmt.Sprintf("%d %s", op, data))
	}
}
