package gateway

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// bulk is a body without a period, so that bytes out of order show.
var bulk = sync.OnceValue(func() []byte {
	p := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(p)
	return p
})

// bulkFramings returns bulk behind the end of a head, in each framing.
func bulkFramings() map[string]string {
	p := bulk()
	return map[string]string{
		"length":   fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(p), p),
		"chunked":  fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n1\r\n%s\r\n%x\r\n%s\r\n0\r\n\r\n", 3<<20, p[:3<<20], p[3<<20:][:1], len(p)-3<<20-1, p[3<<20+1:]),
		"unframed": fmt.Sprintf("\r\n%s", p),
	}
}

func wantBulk(t *testing.T, r io.Reader) {
	t.Helper()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, bulk()) {
		t.Errorf("%sgot %d bytes and %v, want %d bytes as they were sent", integrity.MarkRead(err), len(got), err, len(bulk()))
	}
}

// wantSpliced waits until most of so many bulk bodies are counted as spliced.
func wantSpliced(t *testing.T, g *Gateway, bodies int) {
	t.Helper()
	eventually(t, "most bytes are spliced", func() bool { return g.listeners.Engine.Stats().ZeroCopyBytes > int64(bodies*len(bulk())*3/4) })
}

// dialSlowReader returns a client whose small window makes the gateway wait again and again.
func dialSlowReader(t *testing.T, at string) (*net.TCPConn, *bufio.Reader) {
	t.Helper()
	c, in := dialRaw(t, at)
	_ = c.SetReadBuffer(64 << 10)
	return c, in
}

func eachBulkResponse(t *testing.T, test func(t *testing.T, response, version string)) {
	t.Parallel()
	for framing, rest := range bulkFramings() {
		for _, version := range []string{"1.0", "1.1"} {
			t.Run(framing+" "+version, func(t *testing.T) { test(t, "HTTP/1.1 200 OK\r\n"+rest, version) })
		}
	}
}

func TestSplicedResponseArrivesWholeAndIsLogged(t *testing.T) {
	testkit.Slow(t)
	eachBulkResponse(t, func(t *testing.T, response, version string) {
		back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) { io.WriteString(c, response) })
		at := freeport.At(t, freeport.Loopback("127.0.0.172"))
		var access testkit.Log
		g := testkit.Must(New(load(t, httpProxyAt("proxy", "http://"+at+"/", back, "")), Options{Access: logs.NewAccessLog(&access, true)}))
		if err := g.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer stopGateway(t, g)
		c, in := dialSlowReader(t, at)
		defer c.Close()
		fmt.Fprintf(c, "GET / HTTP/%s\r\nHost: %s\r\n\r\n", version, at)
		wantBulk(t, testkit.Must(http.ReadResponse(in, nil)).Body)
		wantSpliced(t, g, 1)
		_, sent, _ := strings.Cut(response, "\r\n\r\n")
		if version == "1.0" { // without chunks
			sent = string(bulk())
		}
		eventually(t, "the size in the access log", func() bool { return strings.Contains(access.String(), fmt.Sprintf(`"bytes":%d,`, len(sent))) })
	})
}

func TestSplicedResponseThatIsCutNeverLooksComplete(t *testing.T) {
	testkit.Slow(t)
	eachBulkResponse(t, func(t *testing.T, response, version string) {
		back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, r *http.Request) {
			io.WriteString(c, response[:len(response)-100])
			if r.URL.Path == "/reset" {
				c.SetLinger(0)
			}
		})
		at := freeport.At(t, freeport.Loopback("127.0.0.172"))
		start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
		paths := []string{"/reset", "/close"}
		if strings.HasPrefix(response, "HTTP/1.1 200 OK\r\n\r\n") { // a close is its end
			paths = paths[:1]
		}
		for _, path := range paths {
			c, in := dialSlowReader(t, at)
			fmt.Fprintf(c, "GET %s HTTP/%s\r\nHost: %s\r\n\r\n", path, version, at)
			got, err := io.ReadAll(testkit.Must(http.ReadResponse(in, nil)).Body)
			if err == nil || errors.Is(err, os.ErrDeadlineExceeded) || !bytes.HasPrefix(bulk(), got) {
				t.Errorf("%s%s: the response ends with %v after %d bytes", integrity.MarkRead(err), path, err, len(got))
			}
		}
	})
}

func TestClientThatResetsASplicedResponseFreesItsBackend(t *testing.T) {
	t.Parallel()
	ended := make(chan error, 1)
	back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) {
		c.SetDeadline(time.Now().Add(patience))
		_, err := io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		for err == nil {
			_, err = c.Write(bulk())
		}
		ended <- err
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.172"))
	g := start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	c, in := dialSlowReader(t, at)
	fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", at)
	wantBulk(t, io.LimitReader(testkit.Must(http.ReadResponse(in, nil)).Body, int64(len(bulk()))))
	c.SetLinger(0)
	c.Close()
	if err := <-ended; errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the backend is still connected")
	}
	wantSpliced(t, g, 1)
}

// The request behind a spliced body must not be taken for a part of it, nor the other way round.
func TestSplicedBodiesEndWhereTheirFramingSays(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, framing := range []string{"length", "chunked"} {
		t.Run(framing, func(t *testing.T) {
			rest := bulkFramings()[framing]
			back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, r *http.Request) {
				c.SetReadBuffer(64 << 10)
				for ; r != nil; r, _ = http.ReadRequest(in) {
					wantBulk(t, r.Body)
					io.WriteString(c, "HTTP/1.1 200 OK\r\n"+rest)
				}
			})
			at := freeport.At(t, freeport.Loopback("127.0.0.172"))
			g := start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
			c, in := dialRaw(t, at)
			go io.WriteString(c, strings.Repeat("POST / HTTP/1.1\r\nHost: "+at+"\r\n"+rest, 2))
			for range 2 {
				wantBulk(t, testkit.Must(http.ReadResponse(in, nil)).Body)
			}
			wantSpliced(t, g, 4)
			_, sent, _ := strings.Cut(rest, "\r\n\r\n")
			g.wants(t, scraped{"bytes_total proxy http in": float64(2 * len(sent)), "bytes_total proxy http out": float64(2 * len(sent))})
		})
	}
}

func TestSurplusBehindASplicedResponseReachesNoOtherRequest(t *testing.T) {
	t.Parallel()
	const size = 200_000 // one read, and then one splice
	response := fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, bulk()[:size])
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, _ *http.Request) {
		io.WriteString(c, response+"HTTP/1.1 418 Surplus\r\nContent-Length: 0\r\n\r\n")
		io.Copy(io.Discard, in)
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.172"))
	start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	const requests = 20
	c, in := dialRaw(t, at)
	io.WriteString(c, strings.Repeat("GET / HTTP/1.1\r\nHost: "+at+"\r\n\r\n", requests))
	for i := range requests {
		r := testkit.Must(http.ReadResponse(in, nil))
		if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, bulk()[:size]) {
			t.Fatalf("%sresponse %d has status %d, %d bytes and %v", integrity.MarkRead(err), i, r.StatusCode, len(got), err)
		}
	}
}

func TestSpliceStopsAtTheLimitOfARequestBody(t *testing.T) {
	t.Parallel()
	received := make(chan int64, 1)
	back := rawBackEnd(t, func(_ *net.TCPConn, _ *bufio.Reader, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		received <- n
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.172"))
	start(t, httpProxyAt("proxy", "http://"+at+"/", back, "<accept-options><kz:request.body.max>4M</kz:request.body.max></accept-options>"))
	c, in := dialRaw(t, at)
	go io.WriteString(c, "POST / HTTP/1.1\r\nHost: "+at+"\r\n"+bulkFramings()["chunked"])
	if r, n := testkit.Must(http.ReadResponse(in, nil)), <-received; r.StatusCode != http.StatusRequestEntityTooLarge || n > 4<<20 {
		t.Errorf("status %d, and the backend got %d bytes", r.StatusCode, n)
	}
}

// startBulkTCPProxy returns a proxy whose backend reads bulk up to a half-close, and then sends it.
func startBulkTCPProxy(t *testing.T, options string) (g *Gateway, at string) {
	t.Helper()
	l := testkit.Must(net.Listen("tcp", freeport.At(t, "127.0.0.1")))
	handle(t, l, func(c net.Conn) {
		wantBulk(t, c)
		c.Write(bulk())
	})
	at = freeport.At(t, freeport.Loopback("127.0.0.172"))
	return start(t, "<service><name>raw</name><accept>tcp://"+at+"</accept><connect>tcp://"+l.Addr().String()+"</connect><type>proxy</type>"+
		"<accept-options>"+options+"</accept-options></service>"), at
}

func exchangeBulk(t *testing.T, at string) {
	t.Helper()
	c, in := dialSlowReader(t, at)
	c.Write(bulk())
	c.CloseWrite()
	wantBulk(t, in)
}

func TestSplicedTCPKeepsItsHalfCloseAndItsCounters(t *testing.T) {
	t.Parallel()
	g, at := startBulkTCPProxy(t, "")
	exchangeBulk(t, at)
	wantSpliced(t, g, 2)
	n := float64(len(bulk()))
	g.wants(t, scraped{"bytes_total raw tcp in": n, "bytes_total raw tcp out": n, "wire_bytes_total " + at + " in": n, "wire_bytes_total " + at + " out": n})
}

func TestSplicedUnixSocketKeepsItsHalfClose(t *testing.T) {
	t.Parallel()
	path, at := testkit.SocketPath(t), localAddr(t)
	handle(t, testkit.Must(net.Listen("unix", path)), func(c net.Conn) {
		wantBulk(t, c)
		c.Write(bulk())
	})
	g := start(t, serviceXML("raw", "proxy", "tcp://"+at, "<connect>unix:"+path+"</connect>"))
	exchangeBulk(t, at)
	if g.listeners.Engine.Stats().ZeroCopyBytes == 0 {
		t.Error("nothing was spliced")
	}
}

func TestSpliceDoesNotBypassTheByteRateOfAClient(t *testing.T) {
	t.Parallel()
	g, at := startBulkTCPProxy(t, "<kz:client.byte.rate>4M/s</kz:client.byte.rate>")
	began := time.Now()
	exchangeBulk(t, at)
	wantSpliced(t, g, 1)
	if took, n := time.Since(began), g.listeners.Engine.Stats().ZeroCopyBytes; took < 900*time.Millisecond || n > int64(len(bulk())) {
		t.Errorf("a second's worth beyond the burst took %v, and %d bytes were spliced", took, n)
	}
}
