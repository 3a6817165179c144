//go:build linux

package timers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	greeting    = "hello"
	credentials = "Basic am9lOndlbGNvbWU=" // joe:welcome
)

// An endpoint is the client or the backend of one session. It reads all the time, and records how the session ends for it.
type endpoint struct {
	send  func() // sends a greeting; nil if the protocol has no way to
	close func() // ends the session in the regular way

	greetings int    // received
	ending    string // a close code, an HTTP status, or a result of describeError; empty while the session is open
	endedAt   time.Time
}

func (e *endpoint) end(ending any) {
	if e.ending == "" {
		e.ending, e.endedAt = fmt.Sprint(ending), time.Now()
	}
}

func describeError(err error) string {
	switch {
	case errors.Is(err, io.EOF):
		return "FIN"
	case errors.Is(err, io.ErrUnexpectedEOF):
		return "truncated"
	case errors.Is(err, syscall.ECONNRESET):
		return "reset"
	}
	return err.Error()
}

// countGreetings reads lines until an error.
func (e *endpoint) countGreetings(in io.Reader) error {
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return err
		}
		e.greetings += strings.Count(line, greeting)
	}
}

// speakTCP closes by a half-close, and closes the connection when the other end has done so.
func (e *endpoint) speakTCP(c net.Conn) {
	defer c.Close()
	e.send = func() { fmt.Fprintln(c, greeting) }
	e.close = func() { c.(*net.TCPConn).CloseWrite() }
	e.end(describeError(e.countGreetings(c)))
}

// speakWebSocket closes with 4000, and answers a Close frame with the same code.
func (e *endpoint) speakWebSocket(c net.Conn, in io.Reader, side ws.State) {
	defer c.Close()
	isClosing := false
	e.send = func() { wsutil.WriteMessage(c, side, ws.OpText, []byte(greeting)) }
	e.close = func() {
		isClosing = true
		wsutil.WriteMessage(c, side, ws.OpClose, ws.NewCloseFrameBody(4000, ""))
	}
	for e.ending == "" {
		header, err := ws.ReadHeader(in)
		f := ws.Frame{Header: header, Payload: make([]byte, header.Length)}
		if err == nil {
			_, err = io.ReadFull(in, f.Payload)
		}
		if err != nil {
			e.end(ws.StatusAbnormalClosure)
			return
		}
		if f.Header.Masked {
			f = ws.UnmaskFrameInPlace(f)
		}
		switch f.Header.OpCode {
		case ws.OpPing:
			wsutil.WriteMessage(c, side, ws.OpPong, f.Payload)
		case ws.OpClose:
			if !isClosing {
				wsutil.WriteMessage(c, side, ws.OpClose, f.Payload)
			}
			code, _ := ws.ParseCloseFrameData(f.Payload)
			e.end(code)
		default:
			e.greetings += strings.Count(string(f.Payload), greeting)
		}
	}
}

// Each client function runs until its session has ended.

func runTCPClient(e *endpoint, address string) {
	c, err := net.Dial("tcp", address)
	if err != nil {
		e.end(err)
		return
	}
	e.speakTCP(c)
}

// httpClient returns a client that sends a GET request with more header lines, and continues as the response says.
func httpClient(lines ...string) func(*endpoint, string) {
	return func(e *endpoint, address string) {
		c, err := net.Dial("tcp", address)
		if err != nil {
			e.end(err)
			return
		}
		defer c.Close()
		e.close = func() {
			e.end("left")
			c.Close()
		}
		fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\n%s\r\n\r\n", address, credentials, strings.Join(lines, "\r\n"))
		e.readResponse(c)
	}
}

func runWebSocketClient(e *endpoint, address string) {
	httpClient("Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")(e, address)
}

func (e *endpoint) readResponse(c net.Conn) {
	in := bufio.NewReader(c)
	res, err := http.ReadResponse(in, nil)
	if err != nil {
		e.end("no response")
		return
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusSwitchingProtocols:
		e.speakWebSocket(c, in, ws.StateClientSide)
	case http.StatusOK:
		e.end(strings.Replace(describeError(e.countGreetings(res.Body)), "FIN", "complete", 1))
	default:
		e.end(res.StatusCode)
	}
}

func runEmulatedClient(e *endpoint, address string) {
	c, err := vendorclient.Dial(context.Background(), "ws://"+address+"/", vendorclient.Options{
		Kind: vendorclient.Java, NoNative: true, DialContext: new(net.Dialer).DialContext, Challenge: vendorclient.Basic("joe", "welcome"),
	})
	if err != nil {
		e.end(err)
		return
	}
	e.send = func() { c.Send(vendorclient.Binary([]byte(greeting))) }
	e.close = func() { c.Close(4000, "") }
	for ; ; e.greetings++ {
		_, err := c.Receive(context.Background())
		if closed, ok := errors.AsType[*vendorclient.CloseError](err); ok {
			e.end(closed.Code)
			return
		}
	}
}

func runResumableClient(e *endpoint, address string) {
	ctx := context.Background()
	c, err := client.Dial(ctx, "ws://"+address+"/", client.Options{Header: http.Header{"Authorization": {credentials}}, DialContext: new(net.Dialer).DialContext})
	if err != nil {
		e.end(err)
		return
	}
	e.send = func() { c.Write(ctx, client.Text(greeting)) }
	e.close = func() { c.Close(4000, "") }
	for _, err = c.Read(ctx); err == nil; _, err = c.Read(ctx) {
		e.greetings++
	}
	code := wsproto.Code(ws.StatusAbnormalClosure)
	if closed, ok := errors.AsType[*client.CloseError](err); ok {
		code = closed.Code
	}
	e.end(int(code))
}

// Each backend function serves one connection until its session has ended.

func runWebSocketBackend(e *endpoint, c net.Conn) {
	if _, err := ws.Upgrade(c); err != nil {
		e.end(err)
		return
	}
	e.speakWebSocket(c, c, ws.StateServerSide)
}

// runHesitantBackend responds to a WebSocket handshake only when it is to send its first greeting.
func runHesitantBackend(e *endpoint, c net.Conn) {
	in := bufio.NewReader(c)
	in.Peek(1)
	request := make([]byte, in.Buffered())
	in.Read(request)
	e.close = func() {
		e.end("left")
		c.Close()
	}
	e.send = func() { c.SetReadDeadline(time.Now()) }
	if _, err := in.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
		e.end(describeError(err))
		c.Close()
		return
	}
	c.SetReadDeadline(time.Time{})
	ws.Upgrade(struct {
		io.Reader
		io.Writer
	}{strings.NewReader(string(request)), c})
	wsutil.WriteServerText(c, []byte(greeting))
	e.speakWebSocket(c, c, ws.StateServerSide)
}

// runEventBackend responds with an event stream.
func runEventBackend(e *endpoint, c net.Conn) {
	defer c.Close()
	if _, err := http.ReadRequest(bufio.NewReader(c)); err != nil {
		e.end(err)
		return
	}
	chunk := func(text string) { fmt.Fprintf(c, "%x\r\n%s\r\n", len(text), text) }
	io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n")
	e.send = func() { chunk("data: " + greeting + "\n\n") }
	e.close = func() { chunk("") }
	e.end(describeError(e.countGreetings(c)))
}
