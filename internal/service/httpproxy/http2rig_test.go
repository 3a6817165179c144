package httpproxy

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A grpcRig is a proxy in front of gRPC backends, with an HTTP/2 client.
type grpcRig struct {
	*rig
	t         *testing.T
	http1Addr string
	url       string
	client    *http.Transport
}

func cleartextHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p
}

func serveGRPC(t *testing.T, o Options, backends ...string) *grpcRig {
	t.Helper()
	for _, b := range backends {
		o.Targets = append(o.Targets, target(t, strings.Replace(b, "http:", "grpc:", 1)))
	}
	o.KeepAliveTimeout = time.Minute
	r, http1Addr := serve(t, "", o)
	r.on(func() { r.route.GRPC = true })
	port, streams := new(front.Port), h2server.NewWorker(r.worker.Loop)
	port.Routes.Store(&front.Routes{Router: only{r.route}})
	options := &h2server.Options{MaxHeadBytes: 64 << 10, IdleTimeout: time.Minute, Open: func(s *h2server.Stream) session.Handler { return r.worker.Open(s, port) }}
	l, err := r.engine().Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: func(c *engine.Conn) engine.Handler { return streams.Open(c, options) }})
	check(t, err)
	client := &http.Transport{Protocols: cleartextHTTP2(), DisableCompression: true, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
	t.Cleanup(func() {
		client.CloseIdleConnections()
		l.Close()
	})
	return &grpcRig{r, t, http1Addr, "http://" + l.Addr().String() + "/a/", client}
}

// start begins a call, and returns once the response has begun.
func (r *grpcRig) start(ctx context.Context, method string, body io.Reader, metadata ...string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, "POST", r.url+method, io.NopCloser(body)) // without a length, and not repeatable
	if err != nil {
		return nil, err
	}
	if closer, ok := body.(io.ReadCloser); ok {
		req.Body = closer
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	for i := 0; i < len(metadata); i += 2 {
		req.Header.Add(metadata[i], metadata[i+1])
	}
	return r.client.RoundTrip(req)
}

func (r *grpcRig) mustStart(method string, body io.Reader, metadata ...string) *http.Response {
	r.t.Helper()
	resp, err := r.start(r.t.Context(), method, body, metadata...)
	check(r.t, err)
	r.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

// wantReply makes a unary call, which must succeed.
func (r *grpcRig) wantReply(message, want string) {
	r.t.Helper()
	resp := r.mustStart("Echo", strings.NewReader(message))
	if got := bodyOf(r.t, resp); got != want || resp.Trailer.Get("Grpc-Status") != "0" {
		r.t.Fatalf("got %s %.40q (%d bytes) with %v, want %.40q (%d bytes)", resp.Status, got, len(got), resp.Trailer, want, len(want))
	}
}

// startHTTP2Backend serves h in cleartext HTTP/2, and counts its connections.
func startHTTP2Backend(t *testing.T, h http.HandlerFunc) (url string, conns *atomic.Int32) {
	t.Helper()
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	check(t, err)
	conns = new(atomic.Int32)
	s := &http.Server{Handler: h, Protocols: cleartextHTTP2(), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
	s.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			conns.Add(1)
		}
	}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return "http://" + l.Addr().String() + "/", conns
}

// echoCall sends back each part of the request as it comes.
func echoCall(w http.ResponseWriter, r *http.Request) {
	flush := w.(http.Flusher).Flush
	flush()
	for p := make([]byte, 32<<10); ; flush() {
		n, err := r.Body.Read(p)
		if w.Write(p[:n]); err != nil {
			break
		}
	}
	w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
}

// A scriptedConn is a backend's connection, frame by frame.
type scriptedConn struct {
	*http2.Framer
	number int // among the connections of its backend, from 1
}

// startScriptedBackend runs script for each connection, behind the preface and its own SETTINGS.
func startScriptedBackend(t *testing.T, script func(scriptedConn)) string {
	var conns atomic.Int32
	return rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		defer context.AfterFunc(t.Context(), func() { c.Close() })()
		r.Discard(len(http2.ClientPreface))
		s := scriptedConn{http2.NewFramer(c, r), int(conns.Add(1))}
		s.WriteSettings()
		script(s)
	})
}

// readCall returns the next request once it is complete, or the stream 0 at the end of the connection.
func (s scriptedConn) readCall() (stream uint32, body []byte) {
	for {
		f, err := s.ReadFrame()
		if err != nil {
			return 0, nil
		}
		if data, ok := f.(*http2.DataFrame); ok {
			if body = append(body, data.Data()...); data.StreamEnded() {
				return data.StreamID, body
			}
		}
	}
}

func (s scriptedConn) writeHeaders(stream uint32, end bool, name, value string) {
	var block bytes.Buffer
	hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: name, Value: value, Sensitive: true})
	s.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: end})
}

func (s scriptedConn) reply(stream uint32, body []byte) {
	s.writeHeaders(stream, false, ":status", "200")
	s.WriteData(stream, false, body)
	s.writeHeaders(stream, true, "grpc-status", "0")
}

// echoAll responds to all further calls.
func (s scriptedConn) echoAll() {
	for stream, body := s.readCall(); stream != 0; stream, body = s.readCall() {
		s.reply(stream, body)
	}
}
