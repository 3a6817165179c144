//go:build linux

package sessions

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsflate"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

const user, password = "joe", "welcome"

var errProbe = errors.New("a probe is no session")

var credentials = "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))

// An entrance is where and how a client connects.
type entrance struct {
	carrier string
	address string      // host and port
	tls     *tls.Config // nil for none
}

func (e entrance) uri() *url.URL {
	return &url.URL{Scheme: scheme("websocket", e.tls != nil), Host: e.address, Path: "/"}
}

// dial opens a session.
func (e entrance) dial(w *wire) (link, error) {
	ctx := context.Background()
	switch e.carrier {
	case "resumable":
		c, err := client.Dial(ctx, e.uri().String(), client.Options{
			DialContext: w.dial, TLS: e.tls, Header: http.Header{"Authorization": {credentials}}, CloseTimeout: time.Hour,
			Compress: w.dialect.deflates,
		})
		return &resumable{conn: c, reason: w.dialect.reason}, err
	case "emulated":
		o := vendorclient.Options{
			Kind: vendorclient.Java, NoNative: true, DialContext: w.dial, TLS: e.tls, Challenge: vendorclient.Basic(user, password),
		}
		if w.dialect.hasSmallWindow {
			o.DownstreamKiB = 4 * smallWindowBytes >> 10 // more than the sockets hold, so that a response ends under backpressure
		}
		c, err := vendorclient.Dial(ctx, e.uri().String(), o)
		return &emulated{conn: c}, err
	}
	conn, err := w.dial(ctx, "tcp", e.address)
	if err != nil {
		return nil, err
	}
	if e.tls != nil {
		config := e.tls.Clone()
		config.ServerName = e.uri().Hostname()
		if w.dialect.isHTTP2 {
			config.NextProtos = []string{"h2"}
		}
		secure := tls.Client(patientSocket{conn.(*socket)}, config)
		if conn, err = secure, secure.HandshakeContext(ctx); err != nil {
			return nil, err
		}
	}
	if w.dialect.isHTTP2 {
		return e.openHTTP2(conn, w)
	}
	return e.shakeHands(conn, w.dialect)
}

func (e entrance) shakeHands(conn net.Conn, d dialect) (link, error) {
	const request = "%s / HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\n%s\r\n"
	switch e.carrier {
	case "tcp":
		return newByteStream(conn), nil
	case "request":
		_, err := fmt.Fprintf(conn, request, http.MethodPost, e.address, credentials, d.framingHeader())
		return &exchange{byteStream: byteStream{conn: conn, in: newResponseBody(conn, d.status)}, framing: d.framing}, err
	case "events":
		if _, err := fmt.Fprintf(conn, request, http.MethodGet, e.address, credentials, "Accept: text/event-stream\r\n"); err != nil {
			return nil, err
		}
		body := newResponseBody(conn, 0)
		return &eventStream{conn: conn, lines: bufio.NewReader(body)}, body.open()
	default:
		return e.openWebSocket(conn, d)
	}
}

func (e entrance) openWebSocket(conn net.Conn, d dialect) (link, error) {
	dialer := ws.Dialer{Header: ws.HandshakeHeaderHTTP{"Authorization": {credentials}}}
	if d.deflates {
		dialer.Extensions = append(dialer.Extensions, wsflate.Parameters{}.Option())
	}
	target := e.uri()
	if d.hasHeartbeats {
		target.RawQuery = heartbeatQuery
	}
	in, handshake, err := dialer.Upgrade(conn, target)
	w := newWebSocket(conn, in, true)
	w.dialect = d
	w.dialect.deflates = len(handshake.Extensions) > 0
	return w, err
}

// A server accepts the sessions of a backend.
type server struct {
	carrier   string
	tls       *tls.Config // nil for none
	sendsText bool
	wire      *wire
	links     chan link
}

// listen begins to accept connections. It must be called in the backend's process.
func (s *server) listen(port int) error {
	l, err := (&net.ListenConfig{KeepAlive: -1}).Listen(context.Background(), "tcp", fmt.Sprintf(":%d", port))
	if err != nil {
		return err
	}
	go s.accept(l)
	return nil
}

func (s *server) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go s.serve(s.wire.adopt(c))
	}
}

// dropProbes closes the connections that came before any client. Over TCP, a probe looks like a session.
func (s *server) dropProbes() {
	for len(s.links) > 0 {
		s.wire.process.Do((<-s.links).finish)
	}
}

// serve offers a session to the backend's script. A connection that is none, such as a probe, is closed.
func (s *server) serve(conn *socket) {
	time.Sleep(time.Until(s.wire.acceptsAt))
	if l, err := s.shakeHands(conn); err == nil && !s.wire.isClosed {
		conn.isPaced = true
		s.links <- l
	} else {
		conn.Close()
	}
}

func (s *server) shakeHands(conn net.Conn) (link, error) {
	if s.tls != nil {
		secure := tls.Server(patientSocket{conn.(*socket)}, s.tls)
		if err := secure.HandshakeContext(context.Background()); err != nil {
			return nil, err
		}
		conn = secure
	}
	switch s.carrier {
	case "tcp":
		return newByteStream(conn), nil
	case "http":
		r, err := http.ReadRequest(bufio.NewReader(conn))
		if err != nil {
			return nil, err
		}
		if r.Method != http.MethodPost {
			_, err = io.WriteString(conn, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
			return nil, errors.Join(errProbe, err)
		}
		d := s.wire.dialect
		return &exchange{byteStream{conn: conn, in: r.Body}, d.framing, d.responseHead(), d.headStallsAt}, nil
	default:
		return s.acceptWebSocket(conn)
	}
}

func (s *server) acceptWebSocket(conn net.Conn) (link, error) {
	w := newWebSocket(conn, nil, false)
	w.dialect = s.wire.dialect
	if s.sendsText {
		w.opcode = ws.OpText
	}
	deflate := wsflate.Extension{Parameters: wsflate.DefaultParameters}
	var upgrader ws.Upgrader
	if w.dialect.deflates {
		upgrader.Negotiate = deflate.Negotiate
	}
	_, err := upgrader.Upgrade(conn)
	_, w.dialect.deflates = deflate.Accepted()
	return w, err
}

// scheme returns the URI scheme of a carrier.
func scheme(carrier string, isSecure bool) string {
	plain, secure := "ws", "wss"
	switch carrier {
	case "tcp":
		plain, secure = "tcp", "ssl"
	case "events":
		plain, secure = "sse", "sse+ssl"
	case "request", "http":
		plain, secure = "http", "https"
	}
	if isSecure {
		return secure
	}
	return plain
}
