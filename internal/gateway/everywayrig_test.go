package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	wayClient = "192.0.2.7" // the address of every client in TestEveryWayToABackend
	wayData   = "hello"     // what each of them sends
)

// An observation is what a backend knows about one connection.
type observation struct {
	Data       string // the request body, the first message or the first bytes; the path of a health check
	ServerName string // empty without TLS
	Header     string // the client IP in the PROXY header, or "local"; empty without a header
	RealIP     string // X-Real-IP
	Source     string // the peer's IP address
}

func (o observation) encode() []byte { return testkit.Must(json.Marshal(o)) }

// An observer is a backend that sends its observation to the client, and that of a health check to a channel.
type observer struct {
	tls    *tls.Config // nil for plain text
	header bool        // connections begin with a PROXY header
	raw    bool        // TCP instead of HTTP
	feed   bool        // it reads nothing, and repeats its observation
	checks chan observation

	onClient func() // if set, is called for each request or stream that is not a health check
}

func (b *observer) serve(c net.Conn) {
	var o observation
	if peer, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		o.Source = peer.IP.String()
	}
	if b.header {
		in := bufio.NewReader(c)
		h, err := proxyproto.Read(in)
		if err != nil {
			return
		}
		c, o.Header = &bufferedConn{c, in}, "local"
		if from, _, ok := h.IPs(); ok {
			o.Header = from.String()
		}
	}
	if b.tls != nil {
		secure := tls.Server(c, b.tls)
		if secure.Handshake() != nil {
			return
		}
		c, o.ServerName = secure, secure.ConnectionState().ServerName
	}
	in := bufio.NewReader(c)
	if b.raw {
		if b.onClient != nil && !b.feed {
			if _, err := in.Peek(1); err == nil {
				b.onClient()
			}
		}
		b.serveMessages(c, in, o, false)
		return
	}
	b.serveHTTP(c, in, o)
}

func (b *observer) serveHTTP(c net.Conn, in *bufio.Reader, o observation) {
	r, err := http.ReadRequest(in)
	if err != nil {
		return
	}
	if b.onClient != nil && r.Header.Get("Accept") != "*/*" { // only health checks send that
		b.onClient()
	}
	o.RealIP = r.Header.Get("X-Real-IP")
	if key := r.Header.Get("Sec-WebSocket-Key"); key != "" {
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n", wsproto.AppendAccept(nil, []byte(key)))
		b.serveMessages(c, in, o, true)
		return
	}
	data, _ := io.ReadAll(r.Body)
	if o.Data = string(data); r.URL.Path == "/health" {
		o.Data = r.URL.Path
		select {
		case b.checks <- o:
		default:
		}
	}
	fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(o.encode()), o.encode())
}

// serveMessages serves a TCP stream, or a WebSocket if framed is set.
func (b *observer) serveMessages(c net.Conn, in *bufio.Reader, o observation, framed bool) {
	if !b.feed {
		var head [6]byte // of a short frame, with the masking key
		if framed {
			io.ReadFull(in, head[:])
		}
		data := make([]byte, len(wayData))
		if _, err := io.ReadFull(in, data); err != nil {
			return
		}
		for i := range data {
			data[i] ^= head[2+i%4]
		}
		o.Data = string(data)
	}
	message := o.encode()
	if framed {
		message = append(wsproto.AppendHeader(nil, wsproto.OpText, true, false, int64(len(message))), message...)
	}
	for _, err := c.Write(message); err == nil && b.feed; _, err = c.Write(message) {
		time.Sleep(20 * time.Millisecond)
	}
	in.ReadByte() // a close frame, or the end
}

// dialAsWayClient connects to a gateway as its trusted proxy would for wayClient.
func dialAsWayClient(t *testing.T, at string) net.Conn {
	t.Helper()
	c, err := net.DialTimeout("tcp", at, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, "PROXY TCP4 "+wayClient+" 192.0.2.1 40000 80\r\n")
	return c
}

func decodeObservation(t *testing.T, r io.Reader) (o observation) {
	t.Helper()
	if err := json.NewDecoder(r).Decode(&o); err != nil {
		t.Fatalf("no observation from the backend: %v", err)
	}
	return o
}

func observeRequest(t *testing.T, at string) observation {
	t.Helper()
	c := dialAsWayClient(t, at)
	fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", at, len(wayData), wayData)
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("response %v, %v; want 200", r, err)
	}
	return decodeObservation(t, r.Body)
}

func observeStream(t *testing.T, at string) observation {
	t.Helper()
	c := dialAsWayClient(t, at)
	io.WriteString(c, wayData)
	return decodeObservation(t, c)
}

func observeWebSocket(t *testing.T, at string) observation {
	t.Helper()
	c := openAsWayClient(t, at)
	write(t, c, wayData)
	return decodeObservation(t, strings.NewReader(read(t, c)))
}

func observeFeed(t *testing.T, at string) observation {
	t.Helper()
	return decodeObservation(t, strings.NewReader(read(t, openAsWayClient(t, at))))
}

func openAsWayClient(t *testing.T, at string) *client.Conn {
	t.Helper()
	c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/", declineResumption, func(o *client.Options) {
		o.DialContext = func(context.Context, string, string) (net.Conn, error) { return dialAsWayClient(t, at), nil }
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}
