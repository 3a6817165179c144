package rulestest

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"time"

	"github.com/gobwas/ws"
)

// A carrier is the protocol by which a client uses a service.
type carrier struct {
	scheme     string // of the accept URI, without TLS
	success    int    // the status that admits a client; 0 without HTTP
	holds      holding
	sends      bool // messages or bytes, after its handshake
	closeCodes bool

	// start prepares a client. run speaks the protocol until the end.
	start func(c *client) (run func() error)
}

// A holding is what an admitted client keeps open.
type holding int

const (
	holdsNothing  holding = iota + 1 // its response is complete at once
	holdsDownload                    // a long response with a Content-Length
	holdsStream                      // an endless response of a backend
	holdsSession                     // a WebSocket, an upgraded connection, an event stream of the gateway, a TCP or UDP session
)

func (c *carrier) speaksHTTP() bool { return c.success != 0 }

var (
	webSocket         = &carrier{scheme: "ws", success: 101, holds: holdsSession, sends: true, closeCodes: true, start: startWebSocket}
	extendedWebSocket = &carrier{scheme: "ws", success: 101, holds: holdsSession, sends: true, closeCodes: true, start: startExtended}
	emulatedWebSocket = &carrier{scheme: "ws", success: 201, holds: holdsSession, sends: true, start: startEmulated}
	eventSource       = &carrier{scheme: "sse", success: 200, holds: holdsSession, start: startGet("Accept: text/event-stream")}
	vendorEventStream = &carrier{scheme: "sse", success: 200, holds: holdsSession, start: startGet()}
	otherUpgrade      = &carrier{scheme: "http", success: 101, holds: holdsSession, sends: true, start: startOtherUpgrade}
	shortRequest      = &carrier{scheme: "http", success: 200, holds: holdsNothing, start: startGet()}
	streamRequest     = &carrier{scheme: "http", success: 200, holds: holdsStream, start: startGet()}
	streamPost        = &carrier{scheme: "http", success: 200, holds: holdsStream, start: startPost}
	download          = &carrier{scheme: "http", success: 200, holds: holdsDownload, start: startDownload}
	tcpStream         = &carrier{scheme: "tcp", holds: holdsSession, sends: true, start: startBytes}
	udpFlow           = &carrier{scheme: "udp", holds: holdsSession, sends: true, start: startBytes}
)

func startGet(lines ...string) func(*client) func() error {
	return func(c *client) func() error {
		req := c.firstRequest("GET", c.site.service.target, "", lines...)
		return func() error { return c.fetch(req, &c.received) }
	}
}

func startPost(c *client) func() error {
	req := c.firstRequest("POST", c.site.service.target, "from "+c.id.user)
	return func() error { return c.fetch(req, &c.received) }
}

func startDownload(c *client) func() error {
	req := c.firstRequest("GET", c.site.service.target, "")
	return func() error { return c.fetch(req, slowReader{&c.received}) }
}

// A slowReader takes 3 MB/s at most, and records a byte for each kilobyte.
type slowReader struct{ progress io.Writer }

func (r slowReader) Write(p []byte) (int, error) {
	<-time.After(time.Duration(len(p)) * time.Second / 3e6)
	r.progress.Write(bytes.Repeat([]byte("."), len(p)>>10))
	return len(p), nil
}

func (c *client) fetch(req *http.Request, body io.Writer) error {
	res, err := c.conn.roundTrip(req)
	if err != nil {
		return err
	}
	return c.readResponse(res, body)
}

func (c *client) readResponse(res *http.Response, body io.Writer) error {
	c.record(func(o *observed) { o.response = res })
	_, err := io.Copy(body, res.Body)
	return err
}

// upgrade continues with then if req gets 101.
func (c *client) upgrade(req *http.Request, then func(*http.Response) error) error {
	res, err := c.conn.roundTrip(req)
	switch {
	case err != nil:
		return err
	case res.StatusCode != http.StatusSwitchingProtocols:
		return c.readResponse(res, &c.received)
	}
	return then(res)
}

func startOtherUpgrade(c *client) func() error {
	req := c.firstRequest("GET", c.site.service.target, "", "Connection: Upgrade", "Upgrade: echo/1")
	return func() error { return c.upgrade(req, c.exchangeBytes) }
}

func startBytes(c *client) func() error {
	return func() error { return c.exchangeBytes(nil) }
}

func (c *client) exchangeBytes(res *http.Response) error {
	c.record(func(o *observed) {
		o.response = res
		o.send = func(messages ...string) error {
			for _, text := range messages {
				if _, err := io.WriteString(c.conn, text); err != nil {
					return err
				}
			}
			return nil
		}
	})
	_, err := io.Copy(&c.received, c.conn.in)
	return err
}

func (c *client) handshake(lines ...string) *http.Request {
	return c.firstRequest("GET", c.site.service.target, "", append(lines,
		"Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")...)
}

func startWebSocket(c *client) func() error {
	req := c.handshake()
	return func() error { return c.upgrade(req, c.exchangeFrames) }
}

// startExtended sends its credentials in a second handshake inside the WebSocket (protocol.md §3).
func startExtended(c *client) func() error {
	req := c.handshake("Sec-WebSocket-Protocol: x-kaazing-handshake")
	inner := "GET " + req.URL.Path + " HTTP/1.1\r\n"
	if credentials := req.Header.Get("Authorization"); credentials != "" {
		inner += "Authorization: " + credentials + "\r\n"
		req.Header.Del("Authorization")
	}
	return func() error {
		return c.upgrade(req, func(*http.Response) error {
			c.writeFrames(ws.NewBinaryFrame([]byte(inner + "\r\n")))
			return c.exchangeFrames(nil)
		})
	}
}

func (c *client) writeFrames(frames ...ws.Frame) error {
	var all []byte
	for _, f := range frames {
		all = append(all, ws.MustCompileFrame(ws.MaskFrame(f))...)
	}
	_, err := c.conn.Write(all)
	return err
}

func (c *client) sendFrames(messages ...string) error {
	var frames []ws.Frame
	for _, text := range messages {
		frames = append(frames, ws.NewTextFrame([]byte(text)))
	}
	return c.writeFrames(frames...)
}

// exchangeFrames ignores a Close frame, apart from recording it, so the client can go on sending. If res is nil, the response
// is still to come in a message.
func (c *client) exchangeFrames(res *http.Response) error {
	begin := func() {
		c.record(func(o *observed) {
			o.response, o.send = res, c.sendFrames
			o.leave = func() { c.writeFrames(ws.NewCloseFrame(ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))) }
		})
	}
	if res != nil {
		begin()
	}
	for {
		f, err := ws.ReadFrame(c.conn.in)
		switch {
		case err != nil:
			return err
		case f.Header.OpCode == ws.OpClose:
			code, _ := ws.ParseCloseFrameData(f.Payload)
			c.record(func(o *observed) { o.closeCode = int(code) })
			c.end(nil)
		case f.Header.OpCode == ws.OpPing:
			c.writeFrames(ws.NewPongFrame(f.Payload))
		case res == nil && bytes.HasPrefix(f.Payload, []byte("HTTP/")):
			if res, err = http.ReadResponse(bufio.NewReader(bytes.NewReader(f.Payload)), nil); err != nil {
				return err
			}
			begin()
		case res != nil:
			c.received.Write(f.Payload)
		}
	}
}
