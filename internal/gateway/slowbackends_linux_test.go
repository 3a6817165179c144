package gateway

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	shortQueue = 5
	// patientDial keeps the results of these tests independent of when the kernel repeats a SYN.
	patientDial = "<kz:connect.timeout>60s</kz:connect.timeout>"
	// twoSweeps lets the engine act on whatever it has concluded.
	twoSweeps = 2500 * time.Millisecond
)

// A pausedServer has a short listen queue, and accepts nothing until it resumes.
type pausedServer struct {
	t    *testing.T
	fd   int
	file *os.File
}

func listenPaused(t *testing.T, addr string) *pausedServer {
	at := netip.MustParseAddrPort(addr)
	fd := testkit.Must(unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
	s := &pausedServer{t, fd, os.NewFile(uintptr(fd), addr)}
	t.Cleanup(func() { s.file.Close() })
	s.must(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	s.must(unix.Bind(fd, &unix.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}))
	s.must(unix.Listen(fd, shortQueue))
	return s
}

func (s *pausedServer) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

// isFull reads the length of the listen queue, which a listener reports as unacknowledged segments.
func (s *pausedServer) isFull() bool {
	return testkit.Must(unix.GetsockoptTCPInfo(s.fd, unix.IPPROTO_TCP, unix.TCP_INFO)).Unacked > shortQueue
}

// resume also lengthens the queue, so that one retransmission is enough for each client.
func (s *pausedServer) resume(h http.Handler) {
	s.must(unix.Listen(s.fd, 1024))
	serveOn(s.t, testkit.Must(net.FileListener(s.file)), h)
}

func serveOn(t *testing.T, l net.Listener, h http.Handler) {
	server := &http.Server{Handler: h}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
}

// replica responds with its name.
func replica(name string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		io.WriteString(w, name)
	})
}

// The queue holds some POSTs and drops the SYNs of the others. For the TCP clients it drops the first bytes instead.
func TestFullListenQueueIsNotSilence(t *testing.T) {
	testkit.Slow(t)
	withFirewall(t, func(func(string)) {
		const tcpFront, post = "127.0.0.1:2001", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n"
		backend := listenPaused(t, "127.0.0.2:3000")
		backend.must(unix.SetsockoptInt(backend.fd, unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 60))
		var log testkit.Log
		g := startReloadingWith(t, silenceTimeout+proxyNamed("app", "http.proxy", patientDial, "http://127.0.0.2:3000/")+
			"<service><name>tcp</name><accept>tcp://"+tcpFront+"</accept><connect>tcp://127.0.0.2:3000</connect><type>proxy</type></service>", Options{Logger: log.Logger()})
		halfOpen := openClients(t, tcpFront, 3)
		eventually(t, "the TCP clients", func() bool { return g.services.byName["tcp"].pool().Backends()[0].Summary().Connections == 3 })
		var posts []func() string
		for range 40 {
			posts = append(posts, beginRequest(t, "POST", "/app/"))
		}
		eventually(t, "a full listen queue", backend.isFull)
		for _, c := range halfOpen {
			io.WriteString(c, post)
		}
		for end := time.Now().Add(4*time.Second + twoSweeps); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			if !g.services.byName["app"].pool().Healthy() {
				t.Error("the backend is down")
				time.Sleep(time.Until(end))
			}
		}

		backend.resume(replica("served"))
		for i, await := range posts {
			if got := await(); got != "served" {
				t.Errorf("POST %d got %.40q", i, got)
			}
		}
		for i, c := range halfOpen {
			c.SetDeadline(time.Now().Add(patience))
			if _, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil {
				t.Errorf("TCP client %d: %v", i, err)
			}
		}
		if strings.Contains(log.String(), "does not answer") {
			t.Errorf("the log blames the backend:\n%s", &log)
		}
	})
}

// A keepaliveDropper ignores the segments without data on its connections, as some port forwarders do with keepalives.
type keepaliveDropper struct{ *net.TCPListener }

func (l keepaliveDropper) Accept() (net.Conn, error) {
	c, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	const dataOffset = 12 // in the TCP header; its high half counts words
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: dataOffset},
		{Code: unix.BPF_ALU | unix.BPF_RSH | unix.BPF_K, K: 2},
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_LEN},
		{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_X, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 1 << 20},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	testkit.Must(c.SyscallConn()).Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	})
	return c, err
}

func TestDroppedKeepalivesAreNotSilence(t *testing.T) {
	testkit.Slow(t)
	withFirewall(t, func(iptables func(string)) {
		l := testkit.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: 3000}))
		serveOn(t, keepaliveDropper{l}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/slow":
				time.Sleep(4*time.Second + twoSweeps)
			case "/endless":
				<-t.Context().Done()
			}
			io.WriteString(w, "served")
		}))
		start(t, silenceTimeout+proxyNamed("app", "http.proxy", "", "http://127.0.0.2:3000/"))
		slow, endless := beginRequest(t, "POST", "/app/slow"), beginRequest(t, "POST", "/app/endless")
		if got := slow(); got != "served" {
			t.Errorf("the slow POST got %.40q", got)
		}

		iptables("-A INPUT -d 127.0.0.2 -j DROP")
		defer iptables("-F")
		if got := endless(); !strings.Contains(got, "504") {
			t.Errorf("after the death of the host, a POST got %.200q", got)
		}
	})
}
