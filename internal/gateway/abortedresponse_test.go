package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/wsproto"
)

// Whatever interrupts a response, and however it is framed on either side, the client gets an error.
func TestAbortedResponseNeverLooksComplete(t *testing.T) {
	t.Parallel()
	type scene struct {
		g              *Gateway
		client, server *net.TCPConn
	}
	for cause, interrupt := range map[string]func(scene){
		"back end resets":      func(s scene) { s.server.SetLinger(0); s.server.Close() },
		"client ends its body": func(s scene) { s.client.CloseWrite() },
		"request body stalls": func(s scene) {
			thaw, _ := s.g.listeners.Engine.Freeze() // the turn that has sent the response may have yet to restart the timer
			thaw()
			s.g.listeners.Engine.Advance(time.Minute)
		},
		"deadline of a drain":   func(s scene) { s.g.drain.Drain(time.Millisecond, true) },
		"gateway stops at once": func(s scene) { stopGateway(t, s.g) },
	} {
		for framing, response := range map[string]string{
			"length":   "Content-Length: 100\r\n\r\nhalf",
			"chunked":  "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
			"unframed": "\r\nhalf",
		} {
			for _, version := range []string{"1.0", "1.1"} {
				t.Run(cause+" "+framing+" "+version, func(t *testing.T) {
					t.Parallel()
					servers := make(chan *net.TCPConn, 1)
					back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) {
						io.WriteString(c, "HTTP/1.1 200 OK\r\n"+response)
						servers <- c
						<-t.Context().Done()
					})
					at := freeport.At(t, freeport.Loopback("127.0.0.172"))
					g, _ := started(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
					if cause != "gateway stops at once" {
						defer stopGateway(t, g)
					}
					conn, in := dialRaw(t, at)
					fmt.Fprintf(conn, "POST / HTTP/%s\r\nHost: %s\r\nContent-Length: 10\r\n\r\nx", version, at)
					r, err := http.ReadResponse(in, nil)
					if err == nil {
						_, err = io.ReadFull(r.Body, make([]byte, len("half")))
					}
					if err != nil {
						t.Fatal(err)
					}
					interrupt(scene{g, conn, <-servers})
					if rest, err := io.ReadAll(r.Body); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
						t.Errorf("the response ends with %q, %v", rest, err)
					}
				})
			}
		}
	}
}

// webSocketBackEnd accepts WebSockets, sends greeting, and reports the code of the client's Close frame, which it echoes.
func webSocketBackEnd(c *net.TCPConn, in *bufio.Reader, r *http.Request, greeting []byte) wsproto.Code {
	accept := wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key")))
	fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n%s", accept, greeting)
	var frame [8]byte // header, masking key, code
	if _, err := io.ReadFull(in, frame[:]); err != nil || frame[0] != 0x88 {
		return 0
	}
	code := wsproto.Code(frame[6]^frame[2])<<8 | wsproto.Code(frame[7]^frame[3])
	c.Write(wsproto.AppendClose(nil, code, nil))
	return code
}

// A WebSocket and an event stream through http.proxy end with their login. A download of known length is finished.
func TestStreamingResponseEndsWithItsLogin(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, r *http.Request) {
		switch r.URL.Path {
		case "/socket":
			webSocketBackEnd(c, in, r, nil)
		case "/events":
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
			io.Copy(io.Discard, in)
		default:
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nab")
			<-finish
			io.WriteString(c, "cd")
		}
	})
	s, at := newStage(t), freeport.At(t, freeport.Loopback("127.0.0.172"))
	start(t, s.realm("Basic", "<session-timeout>1 second</session-timeout>")+httpProxyAt("proxy", "http://"+at+"/", back, protected))
	login := "Authorization: Basic " + token("joe")
	download, events := get(t, at, "/download", at, login), get(t, at, "/events", at, login)
	conn, in := dialRaw(t, at)
	fmt.Fprintf(conn, "GET /socket HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", at, strings.Join(with(upgradeHeaders, login), "\r\n"))
	if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 101 {
		t.Fatalf("got %+v, %v", r, err)
	}
	if frame, err := in.Peek(4); string(frame) != string(wsproto.AppendClose(nil, wsproto.CodeNormal, nil)) {
		t.Errorf("the WebSocket ends with % x, %v", frame, err)
	}
	if _, err := io.ReadAll(events.Body); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the event stream ends with %v", err)
	}
	close(finish)
	if got := body(t, download); got != "abcd" {
		t.Errorf("the download is %q", got)
	}
}
