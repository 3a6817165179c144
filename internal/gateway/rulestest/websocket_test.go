package rulestest

import (
	"bufio"
	"bytes"
	"io"
	"net/http"

	"github.com/gobwas/ws"
)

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

// readFrame leaves the payload masked. Its buffer grows with what arrives, whatever length a broken stream declares.
func readFrame(r io.Reader) (ws.Frame, error) {
	header, err := ws.ReadHeader(r)
	if err != nil {
		return ws.Frame{}, err
	}
	var payload bytes.Buffer
	_, err = io.CopyN(&payload, r, header.Length)
	return ws.Frame{Header: header, Payload: payload.Bytes()}, err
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
		f, err := readFrame(c.conn.in)
		switch {
		case err != nil:
			return err
		case f.Header.OpCode == ws.OpClose:
			code, _ := ws.ParseCloseFrameData(f.Payload)
			c.record(func(o *observed) { o.closeCode = int(code) })
			c.end(nil)
		case f.Header.OpCode == ws.OpPing:
			if c.record(func(o *observed) { o.pings++ }); !c.observed().isMute {
				c.writeFrames(ws.NewPongFrame(f.Payload))
			}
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
