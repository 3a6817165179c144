package gateway

import (
	"bufio"
	"io"
	"math"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const noPacingRate = math.MaxUint64

// A pacedClient is one HTTP/1.1 connection to a gateway in this process that has services with and without a rate.
type pacedClient struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
	// rates receives the pacing rate of the gateway's socket at the moment when a request reaches the backend.
	rates chan uint64
}

// startPaced starts a gateway whose backend responds to /N with N bytes, and connects to it.
func startPaced(t *testing.T) *pacedClient {
	c := &pacedClient{t: t, rates: make(chan uint64, 8)}
	at, dialed := freeport.At(t, "127.0.0.1"), make(chan struct{})
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-dialed
		c.rates <- c.pacingRate()
		n, _ := strconv.Atoi(r.URL.Path[1:])
		io.WriteString(w, strings.Repeat("x", n))
	}))
	t.Cleanup(backend.Close)
	rate := func(text string) string { return "<tcp.maximum.outbound.rate>" + text + "</tcp.maximum.outbound.rate>" }
	proxy := func(name, options string) string {
		return httpProxy(name, "http://"+at+"/"+name+"/", backend.URL+"/", "<accept-options>"+options+"</accept-options>")
	}
	start(t, proxy("slow", rate("1MB/s"))+proxy("faster", rate("9MB/s"))+proxy("free", "")+
		newStage(t).directory("http://"+at+"/files/", "", "")+echoAt("echo", "ws://"+at+"/echo", ""))
	small := net.Dialer{Control: smallReceiveBuffer}
	c.conn = testkit.Must(small.Dial("tcp", at))
	t.Cleanup(func() { c.conn.Close() })
	c.conn.SetDeadline(time.Now().Add(patience))
	c.in = bufio.NewReader(c.conn)
	close(dialed)
	return c
}

// smallReceiveBuffer makes a response that the client does not read wait in the gateway's socket.
func smallReceiveBuffer(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 4096) })
}

func (c *pacedClient) request(path string, lines ...string) string {
	return "GET " + path + " HTTP/1.1\r\nHost: " + c.conn.RemoteAddr().String() + "\r\n" + strings.Join(append(lines, "\r\n"), "\r\n")
}

func (c *pacedClient) readResponse() {
	c.t.Helper()
	res, err := http.ReadResponse(c.in, nil)
	if err != nil || res.StatusCode >= 400 {
		c.t.Fatalf("%v, %v", res, err)
	}
	body(c.t, res)
}

// socket returns the descriptor of the gateway's end of the connection, or -1.
func (c *pacedClient) socket() int {
	is := func(a unix.Sockaddr, want net.Addr) bool {
		in, ok := a.(*unix.SockaddrInet4)
		return ok && netip.AddrPortFrom(netip.AddrFrom4(in.Addr), uint16(in.Port)).String() == want.String()
	}
	for _, entry := range testkit.Must(os.ReadDir("/proc/self/fd")) {
		fd, _ := strconv.Atoi(entry.Name())
		peer, _ := unix.Getpeername(fd)
		if local, _ := unix.Getsockname(fd); is(peer, c.conn.LocalAddr()) && is(local, c.conn.RemoteAddr()) {
			return fd
		}
	}
	return -1
}

func (c *pacedClient) pacingRate() uint64 {
	rate, _ := unix.GetsockoptUint64(c.socket(), unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE)
	return rate
}

func TestRateEndsWithItsRequest(t *testing.T) {
	t.Parallel()
	c := startPaced(t)
	for _, step := range []struct {
		request string
		want    uint64
	}{
		{c.request("/slow/10"), 1e6}, {c.request("/free/10"), noPacingRate},
		{c.request("/slow/10"), 1e6}, {c.request("/slow/10"), 1e6}, {c.request("/faster/10"), 9e6},
		{c.request("/files/page.html"), noPacingRate},
		{c.request("/slow/10"), 1e6}, {c.request("/echo", upgradeHeaders...), noPacingRate},
	} {
		io.WriteString(c.conn, step.request)
		c.readResponse()
		if got := c.pacingRate(); got != step.want {
			t.Errorf("%.20q: the socket's rate is %d, want %d", step.request, got, step.want)
		}
	}
}

func TestPipelinedRequestLeavesTheRateOnThePreviousResponse(t *testing.T) {
	t.Parallel()
	for next, want := range map[string]uint64{"/free/10": noPacingRate, "/faster/10": 9e6} {
		c := startPaced(t)
		io.WriteString(c.conn, c.request("/slow/30000")+c.request(next))
		<-c.rates
		select {
		case rate := <-c.rates:
			t.Fatalf("%s is served with the rate %d while the slow response is unsent", next, rate)
		case <-time.After(300 * time.Millisecond): // Nothing may happen, so a busy machine cannot fail the test.
		}
		c.readResponse()
		c.readResponse()
		if got := <-c.rates; got != want {
			t.Errorf("%s is served with the rate %d, want %d", next, got, want)
		}
	}
}
