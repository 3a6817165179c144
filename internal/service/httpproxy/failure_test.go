package httpproxy

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

func TestUploadToHungServerTimesOutAndFreesItsSlot(t *testing.T) {
	t.Parallel()
	hung := rawBackend(t, func(net.Conn, *bufio.Reader) { <-t.Context().Done() })
	h, addr := serve(t, hung, Options{ResponseTimeout: 300 * time.Millisecond, Upstream: upstream.Options{Maximum: 1}})
	c, in := dial(t, addr)
	_, err := io.WriteString(c, "POST /a/ HTTP/1.1\r\nHost: g\r\nContent-Length: 20000000\r\n\r\n")
	check(t, err)
	_, err = c.Write(make([]byte, 20_000_000)) // all of it before reading, as many clients do
	check(t, err)
	r, err := http.ReadResponse(in, nil)
	check(t, err)
	defer r.Body.Close()
	if leases, conns := h.Pool().Endpoints()[0].Leases(), h.Pool().Backends()[0].Summary().Connections; r.StatusCode != 504 || leases != 0 || conns != 0 {
		t.Errorf("%s; %d leases and %d connections are left", r.Status, leases, conns)
	}
}

// The response timeout is for the server. A client may pause for longer, also after the server has held it up.
func TestSlowUploadDoesNotTimeOut(t *testing.T) {
	t.Parallel()
	const size = 20_000_000
	received := make(chan bool)
	back := startBackend(t, func(_ http.ResponseWriter, r *http.Request) {
		time.Sleep(200 * time.Millisecond) // the gateway's queue fills up
		_, _ = io.CopyN(io.Discard, r.Body, size-1)
		close(received)
		_, _ = io.Copy(io.Discard, r.Body)
	})
	h, addr := serve(t, back, Options{ResponseTimeout: 10 * time.Second})
	c, in := dial(t, addr)
	_, err := c.Write(append([]byte("POST /a/ HTTP/1.1\r\nHost: g\r\nContent-Length: 20000000\r\n\r\n"), make([]byte, size-1)...))
	check(t, err)
	next(t, received)
	h.engine().Advance(11 * time.Second)
	h.on(func() {})
	_, err = c.Write([]byte{0})
	check(t, err)
	r, err := http.ReadResponse(in, nil)
	check(t, err)
	defer r.Body.Close()
	if r.StatusCode != 200 {
		t.Error(r.Status)
	}
}

func TestServerThatDropsAStalledUploadIsNotBlamed(t *testing.T) {
	h, addr := serve(t, rawBackend(t, func(_ net.Conn, r *bufio.Reader) { readHead(r) }), Options{})
	got := raw(t, addr, "POST /a/ HTTP/1.1\r\nHost: g\r\nContent-Length: 5\r\n\r\n")
	if f := h.Pool().Backends()[0].Summary(); !strings.HasPrefix(got, "HTTP/1.1 502") || !f.Up {
		t.Errorf("%.12q, %+v", got, f)
	}
}

func TestRequestIsRetriedAtAnotherAddressOfTheName(t *testing.T) {
	addrOf := func(url string) netip.AddrPort { return netip.MustParseAddrPort(parse(t, url).Host) }
	rude := addrOf(rawBackend(t, func(_ net.Conn, r *bufio.Reader) { readHead(r) }))
	good := addrOf(startBackend(t, func(http.ResponseWriter, *http.Request) {}))
	_, addr := serve(t, "", Options{Targets: []Target{target(t, "http://app.test/", rude, good)}})
	for method, want := range map[string]int{"GET": 200, "POST": 502} {
		if r := send(t, addr, method, "/a/"); r.StatusCode != want {
			t.Errorf("%s: %s, want %d", method, r.Status, want)
		}
	}
}

func TestGRPCGetsAClearMessage(t *testing.T) {
	const settings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00" // all that an HTTP/2 server sends before it closes
	back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		_, _ = io.WriteString(c, settings)
	})
	var log testkit.Log
	h, addr := serve(t, back, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	for range 2 {
		r := send(t, addr, "POST", "/a/pkg.Service/Call", "Content-Type: application/grpc+proto", "TE: trailers", "Content-Length: 0")
		if r.Header.Get("Grpc-Status") != "12" || !strings.Contains(r.Header.Get("Grpc-Message"), "gRPC needs HTTP/2") || r.ContentLength != 0 {
			t.Errorf("%s %v", r.Status, r.Header)
		}
	}
	if strings.Count(log.String(), "gRPC is not supported") != 1 || !h.Pool().Backends()[0].Up() {
		t.Errorf("the backend is up: %v; the log: %s", h.Pool().Backends()[0].Up(), &log)
	}
	if r := send(t, addr, "POST", "/a/", "Content-Type: application/grpc-web", "TE: trailers", "Content-Length: 0"); r.StatusCode != 502 {
		t.Errorf("gRPC-Web: %s", r.Status)
	}
}

func TestServerThatDropsASlowDownloadIsNotBlamed(t *testing.T) {
	t.Parallel()
	gaveUp := make(chan bool)
	h, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		defer close(gaveUp)
		readHead(r)
		_, err := io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\n")
		for piece := make([]byte, 64<<10); err == nil; _, err = c.Write(piece) {
			c.SetWriteDeadline(time.Now().Add(time.Second))
		}
	}), Options{})
	c, r := dial(t, addr)
	io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n\r\n")
	next(t, gaveUp)
	io.Copy(io.Discard, r)
	if f := h.Pool().Backends()[0].Summary(); !f.Up {
		t.Errorf("%+v", f)
	}
}

func TestRepeatedWebSocketKeyBlamesNoServer(t *testing.T) {
	h, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		io.WriteString(c, switched)
	}), Options{})
	c, r := dial(t, addr)
	io.WriteString(c, strings.Replace(upgrade, testKey, testKey+"\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==", 1))
	if head, f := readHead(r), h.Pool().Backends()[0].Summary(); !strings.HasPrefix(head, "HTTP/1.1 502") || !f.Up {
		t.Errorf("%.12q, %+v", head, f)
	}
}

// The time in the queue does not count against a client that waits for 100 Continue.
func TestQueuedClientMayWaitForContinue(t *testing.T) {
	arrived, leave := make(chan bool), make(chan bool)
	h, addr := serve(t, startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			hold(r, arrived, true, leave)
		}
		io.Copy(w, r.Body)
	}), Options{Upstream: upstream.Options{Maximum: 1}, ResponseTimeout: time.Hour})
	first, _ := dial(t, addr)
	io.WriteString(first, "GET /a/ HTTP/1.1\r\nHost: g\r\n\r\n")
	next(t, arrived)
	c, r := dial(t, addr)
	io.WriteString(c, "POST /a/ HTTP/1.1\r\nHost: g\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
	wait(t, func() bool { return h.Pool().Waiting() == 1 })
	h.on(func() {})
	h.engine().Advance(40 * time.Second)
	h.on(func() {})
	close(leave)
	if head := readHead(r); !strings.HasPrefix(head, "HTTP/1.1 100") {
		t.Fatalf("got %q, want 100", head)
	}
	io.WriteString(c, "hi")
	resp, err := http.ReadResponse(r, nil)
	check(t, err)
	if got := bodyOf(t, resp); got != "hi" {
		t.Errorf("%s %q", resp.Status, got)
	}
}

func TestClientThatGivesUpAtTheLimitHasNotFailed(t *testing.T) {
	arrived, recorder := make(chan bool), new(outcomes.Recorder)
	h, addr := serve(t, startBackend(t, func(_ http.ResponseWriter, r *http.Request) { hold(r, arrived, true, nil) }),
		Options{Upstream: upstream.Options{Maximum: 1}, ResponseTimeout: time.Hour, Outcomes: recorder})
	first, _ := dial(t, addr)
	io.WriteString(first, "GET /a/ HTTP/1.1\r\nHost: g\r\n\r\n")
	next(t, arrived)
	c, _ := dial(t, addr)
	io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n\r\n")
	wait(t, func() bool { return h.Pool().Waiting() == 1 })
	h.on(func() {})
	for range 2 * outcomes.SettleTime / outcomes.Tick {
		recorder.Settle(time.Now())
	}
	check(t, c.(*net.TCPConn).SetLinger(0))
	c.Close()
	wait(t, func() bool { return h.Pool().Waiting() == 0 })
	if e := recorder.Settle(time.Now()); e.Streak > 0 {
		t.Errorf("the client counts as failed: %+v", e)
	}
}

// With the headers that the proxy adds, the request has more than a client may send.
func TestRequestWithManyHeadersReachesTheNextBackendOnce(t *testing.T) {
	received := make(chan string, 1)
	back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		head := readHead(r)
		io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		rest, _ := io.ReadAll(r)
		received <- head + string(rest)
	})
	_, addr := serve(t, "", Options{Targets: []Target{target(t, "http://"+gone(t).String()+"/"), target(t, back)}})
	c, _ := dial(t, addr)
	io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n"+strings.Repeat("X: y\r\n", 255)+"\r\n")
	if got := next(t, received); strings.Count(got, "GET /") != 1 || strings.Count(got, "X: y") != 255 {
		t.Errorf("the backend got %d requests with %d of the headers", strings.Count(got, "GET /"), strings.Count(got, "X: y"))
	}
}

func TestResponseTrailersOverTheLimitAreLoggedAndBlameNoBackend(t *testing.T) {
	var log testkit.Log
	h, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nSum: "+strings.Repeat("x", 20_000)+"\r\n\r\n")
	}), Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if _, err := io.ReadAll(get(t, addr, "/a/").Body); err == nil {
		t.Error("the response looks complete")
	}
	if got := log.String(); !strings.Contains(got, "trailers or chunk extensions over the limit of 8 KiB") || !h.Pool().Backends()[0].Up() {
		t.Errorf("the backend is up: %v; the log: %s", h.Pool().Backends()[0].Up(), got)
	}
}

func TestResponseWithoutContentHasNoFraming(t *testing.T) {
	const ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
	for response, want := range map[string]string{
		"HTTP/1.1 204 x\r\nContent-Length: 4\r\n\r\nbody":           "HTTP/1.1 204 x\r\n\r\n",
		"HTTP/1.1 204 x\r\nTransfer-Encoding: chunked\r\n\r\n":      "HTTP/1.1 204 x\r\n\r\n",
		"HTTP/1.1 103 x\r\nContent-Length: 4\r\n\r\n" + ok:          "HTTP/1.1 103 x\r\n\r\n",
		"HTTP/1.1 103 x\r\nTransfer-Encoding: chunked\r\n\r\n" + ok: "HTTP/1.1 103 x\r\n\r\n",
		"HTTP/1.1 304 x\r\nContent-Length: 4\r\n\r\n":               "HTTP/1.1 304 x\r\nContent-Length: 4\r\n\r\n",
	} {
		_, addr := serve(t, rawBackend(t, func(c net.Conn, r *bufio.Reader) {
			readHead(r)
			io.WriteString(c, response)
		}), Options{})
		c, r := dial(t, addr)
		io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n\r\n")
		if got := readHead(r); got != want {
			t.Errorf("%q becomes %q, want %q", response, got, want)
		}
	}
}
