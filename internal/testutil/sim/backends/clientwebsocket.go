//go:build linux

package backends

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/gobwas/ws"
)

// controlPrefix begins the control messages of a resumable session.
const controlPrefix = "\uF0FF"

func (c *clientConn) runWebSocket() error {
	head := append(c.head(publicPath+c.String()),
		"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"...)
	if c.resumable {
		head = append(head, "Kz-Session: "+c.String()+"\r\n"...)
	}
	response, err := c.roundTrip(append(head, "\r\n"...)) //nolint:bodyclose // closing it would read it, and the socket is closed anyway
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusSwitchingProtocols {
		return errors.New(response.Status)
	}
	if err := c.sendFrame(ws.OpBinary, c.request()); err != nil {
		return err
	}
	if c.stalls() {
		return c.stallWebSocket()
	}
	if err := c.readResponseMessage(); err != nil {
		return err
	}
	c.servedAt = time.Now()
	time.Sleep(c.pause)
	if c.quirk == resetsLate {
		reset(c.socket)
		return errBrokenOff
	}
	c.closeWebSocket()
	return nil
}

func (c *clientConn) sendFrame(op ws.OpCode, payload []byte) error {
	_, err := c.socket.Write(appendFrame(nil, op, payload, true))
	return err
}

func (c *clientConn) readResponseMessage() error {
	for {
		op, payload, err := readMessage(c.in)
		switch {
		case err != nil:
			return err
		case op == ws.OpClose:
			code, _ := ws.ParseCloseFrameData(payload)
			return fmt.Errorf("close code %d", code)
		case c.isControl(payload, "E"), c.isControl(payload, "X"):
			return errors.New("the resumable session has ended")
		case c.isControl(payload, "S"):
			c.answerGreeting(payload)
		case c.isControl(payload, ""):
		default:
			c.trial.checkBytes(c.marker, "the response message", payload, c.response(), nil)
			return nil
		}
	}
}

func (c *clientConn) isControl(message []byte, letter string) bool {
	return c.resumable && bytes.HasPrefix(message, []byte(controlPrefix+letter))
}

// answerGreeting makes the session of a client that is going to reset resumable, so that it keeps its slot while absent.
// The other clients never answer, and so may end their sessions with a Close frame.
func (c *clientConn) answerGreeting(message []byte) {
	if c.quirk == resetsLate {
		_ = c.sendFrame(ws.OpText, fmt.Appendf(nil, "%sA%s 0", controlPrefix, bytes.Fields(message)[1]))
	}
}

// stallWebSocket neither reads nor acknowledges a flood of messages for a while, and then ends the session.
func (c *clientConn) stallWebSocket() error {
	time.Sleep(stallTime)
	if c.quirk == closesStalled {
		c.closeWebSocket()
		return errBrokenOff
	}
	frame := appendFrame(nil, ws.OpBinary, c.request(), true)
	c.writeAndHalfClose(bytes.Repeat(frame, min(floodBytes/len(frame), 200)))
	return errBrokenOff
}

// closeWebSocket sends a Close frame. The socket stays open until the gateway closes it, as RFC 6455 §7.1.1 asks, so that
// the client's departure cannot clean up after a session that hangs.
func (c *clientConn) closeWebSocket() {
	socket := c.socket
	_ = socket.SetDeadline(time.Time{})
	_ = c.sendFrame(ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
	c.socket = nil
	go func() {
		_, _ = io.Copy(io.Discard, struct{ io.Reader }{socket})
		socket.Close()
	}()
}
