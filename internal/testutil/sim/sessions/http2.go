//go:build linux

package sessions

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"
)

const (
	// The second stream of a client over HTTP/2 is a response without end, from a backend of its own.
	neighborHost     = "neighbor"
	neighborPort     = 8002
	neighborPath     = "/neighbor/"
	neighborBytes    = 20                     // of a message
	neighborInterval = 200 * time.Millisecond // at first
)

// openHTTP2 opens a session as the first stream of a connection. A stream's window is as large as a peer's socket buffer.
func (e entrance) openHTTP2(conn net.Conn, w *wire) (l link, err error) {
	dial := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	transport := &http.Transport{
		DialContext: dial, DialTLSContext: dial, DisableCompression: true, Protocols: new(http.Protocols),
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: peerBufferBytes},
	}
	if w.dialect.hasSmallWindow {
		transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerConnection: smallWindowBytes}
	}
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	w.http2, err = transport.NewClientConn(context.Background(), scheme("http", e.tls != nil), e.address)
	if err != nil {
		return nil, err
	}
	if e.carrier == "events" {
		r := e.newRequest(http.MethodGet, "/")
		r.Header.Set("Accept", "text/event-stream")
		s := startStream(w.http2, r, 0)
		return &eventStream{conn: s, lines: bufio.NewReader(s.response)}, s.response.open()
	}
	r := e.newRequest(http.MethodPost, "/")
	body, upload := io.Pipe()
	r.Body, r.ContentLength = body, -1
	if w.dialect.framing == "length" {
		r.ContentLength = int64(w.dialect.length)
	}
	s := startStream(w.http2, r, w.dialect.status)
	s.upload, s.unsent = upload, r.ContentLength
	return s, s.endIfSent()
}

func (e entrance) newRequest(method, path string) *http.Request {
	target := &url.URL{Scheme: scheme("http", e.tls != nil), Host: e.address, Path: path}
	return &http.Request{Method: method, URL: target, Header: http.Header{"Authorization": {credentials}}}
}

// An http2Stream is a link over one stream of HTTP/2.
type http2Stream struct {
	byteStream // only for reading
	response   *responseBody
	upload     *io.PipeWriter // nil for a request without a body
	unsent     int64          // of a declared length; negative without one
	cancel     context.CancelFunc
}

// startStream sends a request, and does not wait for the response.
func startStream(conn *http.ClientConn, r *http.Request, status int) *http2Stream {
	ctx, cancel := context.WithCancel(context.Background())
	var response *http.Response
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		response, err = conn.RoundTrip(r.WithContext(ctx)) //nolint:bodyclose // cancel releases it
	}()
	await := func() (*http.Response, error) {
		<-done
		return response, err
	}
	body := &responseBody{await: await, status: status}
	return &http2Stream{byteStream: byteStream{in: body}, response: body, cancel: cancel}
}

func (s *http2Stream) write(message []byte) error {
	if _, err := s.upload.Write(message); err != nil {
		return err
	}
	s.unsent -= int64(len(message))
	return s.endIfSent()
}

// endIfSent ends a body that has reached its declared length. Go's client holds the last bytes back until then.
func (s *http2Stream) endIfSent() error {
	if s.unsent == 0 {
		return s.upload.Close()
	}
	return nil
}

func (s *http2Stream) close(verdict) error { return s.upload.Close() }

func (s *http2Stream) finish() { s.cancel() }

// Close resets the stream, and leaves the connection open.
func (s *http2Stream) Close() error {
	s.cancel()
	return nil
}

// neighborService returns the service of the second stream, on the port of a route. It also enables HTTP/2 without TLS there.
func (d *deployment) neighborService(r route) service {
	s := service{
		name: neighborHost, kind: "http.proxy",
		accept:  d.uri("http", front, r.port) + neighborPath[1:],
		connect: uri("http", false, address(d.world, neighborHost, neighborPort)),
	}
	if d.Is("tls", "off") {
		s.acceptOptions = []string{"kz:http2.cleartext", "enabled"}
	}
	return s
}

// startNeighborBackend starts the backend of the second stream.
func (f *performance) startNeighborBackend() (err error) {
	s := &server{carrier: "http", wire: f.newWire(neighborHost), links: make(chan link, 1)}
	s.wire.process.Do(func() { err = s.listen(neighborPort) })
	s.wire.process.Go(func() {
		l := <-s.links
		for message := range slices.Chunk(neighborStream(), neighborBytes) {
			if err := l.write(message); err != nil {
				return
			}
			time.Sleep(f.neighborGap())
		}
	})
	return err
}

// neighborGap returns the time between two messages of the second stream. It grows, to save real time.
func (f *performance) neighborGap() time.Duration { return max(neighborInterval, f.stage.now()/16) }

// readNeighbor opens the second stream. Whatever happens to the first one must neither end it nor hold it up.
func (f *performance) readNeighbor(e entrance, w *wire) {
	s := startStream(w.http2, e.newRequest(http.MethodPost, neighborPath), 0)
	heardAt := time.Now()
	v := f.readMarked(s, "the second stream", neighborStream(), func([]byte) {
		isLinkSlow := f.client.pace.bytesPerSecond > 0
		if gap := time.Since(heardAt); gap > f.neighborGap()+slack && !isLinkSlow {
			f.stage.Failf("neighbor-held", "the second stream got nothing for %v", gap)
		}
		heardAt = time.Now()
	})
	mayEnd := f.client.hasFault() || f.endsHTTP2()
	if v != broken || !mayEnd {
		f.stage.Failf("neighbor-cut", "the second stream was told %v", v)
	}
}

// endsHTTP2 reports whether the event ends a client's connection over HTTP/2.
func (p *plan) endsHTTP2() bool {
	return p.Is("http", "2") && p.Is("event", "drain", "stop", "upgrade") && p.Is("target", front)
}
