//go:build linux

package soak

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// runChaosHTTP10 speaks HTTP/1.0, where only the end of the connection ends a response of unknown length.
func runChaosHTTP10(c *chaosRun, f *chaosFlow) { c.requestOnce(f, "HTTP/1.0") }

func runChaosHTTP11(c *chaosRun, f *chaosFlow) { c.requestOnce(f, "HTTP/1.1") }

func (c *chaosRun) requestOnce(f *chaosFlow, version string) {
	conn, err := c.connect(f)
	if err == nil {
		defer conn.Close()
		_, err = c.exchange(conn, bufio.NewReader(conn), f, version)
	}
	f.finish(err)
}

// runChaosNoLogin has a body refused, and then wants a second request answered or the connection closed.
func runChaosNoLogin(c *chaosRun, f *chaosFlow) {
	conn, err := c.connect(f)
	if err != nil {
		f.finish(err)
		return
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	reusable, err := c.exchange(conn, in, f, "HTTP/1.1")
	if f.finish(err); reusable {
		next := c.followUp(f)
		_, err := c.exchange(conn, in, next, "HTTP/1.1")
		if next.classify(err) == endRefused {
			err = nil
		}
		next.finish(err)
	}
}

// exchange writes the request of f by hand, and verifies the response. It reports whether the connection takes another one.
func (c *chaosRun) exchange(conn net.Conn, in *bufio.Reader, f *chaosFlow, version string) (reusable bool, err error) {
	_, host, path := c.endpoint(f)
	method, headers := http.MethodGet, "Host: "+host+"\r\n"
	if f.mode != modeNoLogin {
		headers += strings.Join(f.identity.headers(), "\r\n") + "\r\n"
	}
	if f.mode != modeDownload {
		method, headers = http.MethodPost, headers+"Content-Length: "+harness.Itoa(len(f.data))+"\r\n"
	}
	if _, err := fmt.Fprintf(conn, "%s %s?flow=%d %s\r\n%s\r\n", method, path, f.id, version, headers); err != nil {
		return false, err
	}
	var sender sync.WaitGroup
	defer sender.Wait()
	if method == http.MethodPost {
		sender.Go(func() { _ = f.send(conn) })
	}
	response, err := http.ReadResponse(in, nil)
	if err == nil {
		err = f.receiveResponse(response)
	}
	if err != nil || response.Close {
		conn.Close()
		return false, err
	}
	return true, nil
}

// followUp plans a download on the connection of f.
func (c *chaosRun) followUp(f *chaosFlow) *chaosFlow {
	kind := f.chaosKind
	kind.name, kind.mode, kind.securities = "request after "+f.name, modeDownload, []chaosSecurity{f.security}
	next := c.newFlow(kind, chaosBrief, f.entry, f.random)
	next.began, next.probe = f.began, f.probe // what has closed the idle connection counts for it
	return next
}

// runChaosHTTP sends f and a second request on one connection: beside f over HTTP/2, after it and a pause over HTTP/1.1.
// Unlike a Transport, a ClientConn repeats no request.
func runChaosHTTP(c *chaosRun, f *chaosFlow) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	dial := func(context.Context, string, string) (net.Conn, error) { return c.connect(f) }
	transport := &http.Transport{
		DialContext: dial, DialTLSContext: dial, ForceAttemptHTTP2: true, DisableCompression: true,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}
	addr, _, _ := c.endpoint(f)
	conn, err := transport.NewClientConn(ctx, f.scheme(), addr)
	if err != nil {
		f.finish(err)
		return
	}
	defer conn.Close()

	second := func() {
		c.pacer.awaitTurn()
		next := c.followUp(f)
		_, err := c.roundTrip(ctx, conn, next)
		next.finish(err)
	}
	var beside sync.WaitGroup
	defer beside.Wait()
	pause := time.Duration(f.random.IntN(600)) * time.Millisecond
	if f.probe {
		pause = 0
	}
	if f.traits&isHTTP2 != 0 {
		beside.Go(func() {
			time.Sleep(pause)
			second()
		})
	}
	reusable, err := c.roundTrip(ctx, conn, f)
	if f.finish(err); err == nil && reusable && f.traits&isHTTP2 == 0 {
		time.Sleep(pause)
		second()
	}
}

func (f *chaosFlow) scheme() string {
	if f.security == overPlain {
		return "http"
	}
	return "https"
}

// roundTrip sends the request of f and verifies the response. It reports whether the connection takes another one.
func (c *chaosRun) roundTrip(ctx context.Context, conn *http.ClientConn, f *chaosFlow) (reusable bool, err error) {
	_, host, path := c.endpoint(f)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s://%s%s?flow=%d", f.scheme(), host, path, f.id), nil)
	if err != nil {
		return false, err
	}
	req.Header.Set("Authorization", f.identity.login())
	if f.mode == modeUpload || f.mode == modeEcho {
		r, w := io.Pipe()
		defer r.Close()
		go func() { w.CloseWithError(f.send(w)) }()
		req.Method, req.Body = http.MethodPost, r
		if !f.chunked {
			req.ContentLength = int64(len(f.data))
		}
	}
	if f.mode == modeEvents {
		req.Header.Set("Accept", "text/event-stream")
	}
	response, err := conn.RoundTrip(req)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if want := f.traits&isHTTP2 != 0; want != (response.ProtoMajor == 2) {
		return false, fmt.Errorf("%w: %s", endUnexpected, response.Proto)
	}
	if err := f.receiveResponse(response); err != nil {
		return false, err
	}
	// net/http itself closes a connection if it notes the end of a request's body late, as on a busy machine.
	return !response.Close && req.Body == nil, nil
}

func (f *chaosFlow) receiveResponse(response *http.Response) error {
	want := http.StatusOK
	switch f.mode {
	case modeUpload:
		want = http.StatusNoContent
	case modeNoLogin:
		want = http.StatusUnauthorized
	}
	if response.StatusCode != want {
		return &harness.Refusal{URI: string(f.via), Status: response.StatusCode}
	}
	if f.mode == modeEvents && response.Header.Get("Flow") == "" {
		// In place of an error, which would stop an EventSource for good, the gateway tells it when to try again.
		return &harness.Refusal{URI: string(f.via), Status: http.StatusServiceUnavailable}
	}
	if f.accepted = true; want != http.StatusOK {
		_, err := io.Copy(io.Discard, response.Body)
		return err
	}
	return f.receive(response.Body)
}
