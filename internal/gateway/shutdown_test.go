package gateway

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// shutDown does what SIGTERM does. The channel is closed when the gateway has stopped.
func shutDown(t *testing.T, g *Gateway) <-chan struct{} {
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		g.Drain(t.Context())
		stopGateway(t, g)
	}()
	t.Cleanup(func() { <-stopped })
	return stopped
}

// A shutdown closes idle connections and its listeners at once, and waits for requests at every stage.
func TestShutdownFinishesRequests(t *testing.T) {
	t.Parallel()
	arrived, respond := make(chan struct{}, 2), make(chan struct{})
	back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, r *http.Request) {
		if r.URL.Path == "/wait" {
			arrived <- struct{}{}
			io.Copy(io.Discard, r.Body)
			<-respond
		}
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.173"))
	g, log := started(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	idle, idleIn := dialRaw(t, at)
	type request struct {
		conn *net.TCPConn
		in   *bufio.Reader
		rest string
	}
	requests := make(map[string]request)
	for name, parts := range map[string][2]string{
		"half a head":      {"GET / HTTP/1.1\r\nHo", "st: " + at + "\r\n\r\n"},
		"half a body":      {"POST /wait HTTP/1.1\r\nHost: " + at + "\r\nContent-Length: 2\r\n\r\na", "b"},
		"waiting back end": {"GET /wait HTTP/1.1\r\nHost: " + at + "\r\n\r\n", ""},
	} {
		conn, in := dialRaw(t, at)
		io.WriteString(conn, parts[0])
		requests[name] = request{conn, in, parts[1]}
	}
	<-arrived
	<-arrived
	fmt.Fprintf(idle, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", at)
	if r, err := http.ReadResponse(idleIn, nil); err != nil || body(t, r) != "ok" || r.Close {
		t.Fatalf("got %+v, %v", r, err)
	}

	stopped := shutDown(t, g)
	if _, err := idleIn.ReadByte(); err != io.EOF {
		t.Errorf("the idle connection ends with %v", err)
	}
	eventually(t, "the listener to close", func() bool {
		c, err := net.Dial("tcp", at)
		if err == nil {
			c.Close()
		}
		return err != nil
	})
	close(respond)
	for name, q := range requests {
		io.WriteString(q.conn, q.rest)
		if r, err := http.ReadResponse(q.in, nil); err != nil || body(t, r) != "ok" || !r.Close {
			t.Errorf("%s: got %+v, %v", name, r, err)
		}
	}
	<-stopped
	if want := "late=0 left=0\n"; !strings.Contains(log.String(), want) {
		t.Errorf("no %q in\n%s", want, log)
	}
}

// The last bytes of a response are still in the gateway when its request has ended. A shutdown waits for them.
func TestShutdownWaitsForSlowReaders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	ip := freeport.Loopback("127.0.0.173")
	content := bytes.Repeat([]byte("0123456789abcdef"), 20_000)
	s, id := newStage(t), testkit.NewIdentity(ip)
	os.WriteFile(filepath.Join(s.web, "large"), content, 0o600)
	back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) {
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(content), content)
	})
	for _, c := range []struct{ scheme, path, proto string }{
		{"http", "/proxy/", "HTTP/1.1"}, {"http", "/files/large", "HTTP/1.1"}, {"https", "/proxy/", "HTTP/1.1"},
		{"https", "/proxy/", "HTTP/2.0"}, {"https", "/files/large", "HTTP/2.0"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			site := c.scheme + "://" + freeport.At(t, ip)
			g, _ := started(t, "<security>"+store(t, "keystore", id)+"</security>"+httpProxyAt("proxy", site+"/proxy/", back, "")+s.directory(site+"/files/", "", ""))
			tr := &http.Transport{
				TLSClientConfig: trusting(id), ForceAttemptHTTP2: c.proto == "HTTP/2.0", HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
			}
			defer tr.CloseIdleConnections()
			r, err := (&http.Client{Transport: tr, Timeout: patience}).Get(site + c.path)
			shutDown(t, g)
			if err != nil || r.Proto != c.proto {
				t.Fatalf("got %+v, %v", r, err)
			}
			defer r.Body.Close()
			var got bytes.Buffer
			for err == nil {
				time.Sleep(100 * time.Millisecond)
				_, err = io.CopyN(&got, r.Body, 16_000)
			}
			if err != io.EOF || !bytes.Equal(got.Bytes(), content) {
				t.Errorf("%s%d bytes of %d, %v", integrity.MarkRead(err), got.Len(), len(content), err)
			}
		})
	}
}

// A request that outlasts the drain timeout is aborted, and counted.
func TestShutdownAbortsRequestsAtTheDeadline(t *testing.T) {
	t.Parallel()
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, _ *http.Request) {
		io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\nendless")
		io.Copy(io.Discard, in)
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.173"))
	g, log := started(t, "<kz:gateway><kz:drain.timeout>700ms</kz:drain.timeout></kz:gateway>"+httpProxyAt("proxy", "http://"+at+"/", back, ""))
	r, began := get(t, at, "/", at), time.Now()
	stopped := shutDown(t, g)
	if _, err := io.ReadAll(r.Body); err == nil || errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) < 700*time.Millisecond {
		t.Errorf("the response ends after %v with %v", time.Since(began), err)
	}
	<-stopped
	if want := "msg=drained sessions=1 closed=0 late=1 "; !strings.Contains(log.String(), want) {
		t.Errorf("no %q in\n%s", want, log)
	}
}

// An operator's drain closes a WebSocket through http.proxy with 1001 for both ends, behind the frame under way. It refuses
// new WebSockets, and lets requests finish.
func TestDrainThroughHTTPProxy(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.174")
	message := bytes.Repeat([]byte{0x88}, 1000)
	frame := wsproto.AppendFrame(nil, wsproto.OpBinary, message)
	goOn, codes := make(chan struct{}), make(chan wsproto.Code, 1)
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, r *http.Request) {
		if r.URL.Path == "/download" {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nab")
			<-goOn
			io.WriteString(c, "cd")
			return
		}
		go func() { <-goOn; c.Write(frame[500:]) }()
		codes <- webSocketBackEnd(c, in, r, frame[:500])
	})
	at := freeport.At(t, ip)
	g := start(t, "<kz:gateway><kz:drain.mode>gradual</kz:drain.mode></kz:gateway>"+httpProxyAt("proxy", "http://"+at+"/", back, ""))
	socket, err := dialAs(t, ip, "ws://"+at+"/socket")
	if err != nil {
		t.Fatal(err)
	}
	download := get(t, at, "/download", at)
	if err := g.drain.Drain(10*time.Minute, true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the drain to begin", g.services.list[0].routes[0].Draining.Load)
	if r := get(t, at, "/socket", at, upgradeHeaders...); r.StatusCode != 503 {
		t.Errorf("a new WebSocket gets %s", r.Status)
	}
	time.Sleep(3 * members.DrainInterval) // for the close to fall into the middle of the frame
	close(goOn)
	if got := read(t, socket); got != string(message) {
		t.Errorf("the message under way has %d bytes", len(got))
	}
	if own, other := closed(t, socket), <-codes; own != wsproto.CodeGoingAway || other != wsproto.CodeGoingAway {
		t.Errorf("the client gets %d, the back end %d", own, other)
	}
	if got := body(t, download); got != "abcd" {
		t.Errorf("the download is %q", got)
	}
	eventually(t, "the sessions to end", func() bool { return g.Sessions() == 0 })
}

// WebSockets that a member relays to another one get 1001 like its own.
func TestShutdownClosesRelayedWebSockets(t *testing.T) {
	t.Parallel()
	p := newPairOf(t, [2]string{"127.0.0.175", "127.0.0.176"}, func(_ int, services string) string { return spread(services) })
	var sockets []*client.Conn
	for len(sockets) < 100 && p.gs[1].Sessions() < 3 {
		sockets = append(sockets, mustEcho(t, p.ips[0], "ws://"+p.front+"/echo", plainClient))
	}
	if p.gs[1].Sessions() == 0 {
		t.Fatal("no client is relayed")
	}
	codes := closeCodes(t, sockets)
	p.gs[0].Drain(t.Context())
	for range sockets {
		if code := <-codes; code != wsproto.CodeGoingAway {
			t.Errorf("close code %d", code)
		}
	}
	eventually(t, "the other member's sessions to end", func() bool { return p.gs[1].Sessions() == 0 })
}

// SIGTERM cancels a reload that is waiting for requests in flight. They then have until the drain timeout.
func TestCancelledReloadCutsNothing(t *testing.T) {
	t.Parallel()
	finish := make(chan struct{})
	back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nab")
		<-finish
		io.WriteString(c, "cd")
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.173"))
	g := start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	download := get(t, at, "/", at)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := g.Upgrade(ctx, 1, &dryrun.Plan{Config: g.cfg.Files()}, func([]byte, []int) error { return nil }); err == nil {
		t.Error("the reload goes on")
	}
	close(finish)
	if got := body(t, download); got != "abcd" {
		t.Errorf("the download is %q", got)
	}
}
