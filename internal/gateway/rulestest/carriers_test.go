package rulestest

import (
	"bytes"
	"io"
	"net/http"
	"time"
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
	udpFlow           = &carrier{scheme: "udp", holds: holdsSession, sends: true, start: startDatagrams}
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

func startDatagrams(c *client) func() error {
	watchFlow(c)
	return startBytes(c)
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
