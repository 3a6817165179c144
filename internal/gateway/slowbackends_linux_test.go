package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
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

func serveOn(t *testing.T, l net.Listener, h http.Handler) (stop func() error) {
	server := &http.Server{Handler: h}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return server.Close
}

// replica responds with its name, and starts a session at /login.
func replica(name string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/login" {
			http.SetCookie(w, &http.Cookie{Name: "sid", Value: r.RemoteAddr, Path: "/"})
			w.Header().Set("Session", r.RemoteAddr)
		}
		w.Header().Set("Connection", "close")
		io.WriteString(w, name)
	})
}

// A stickyUser has a session of each kind on the backend that has served its login.
type stickyUser struct {
	client                       http.Client
	service, name, session, home string
}

func (u *stickyUser) get(path string) string {
	request := testkit.Must(http.NewRequest("GET", "http://"+silenceFront+"/"+u.service+path, nil))
	request.Header.Set("User", u.name)
	if u.session != "" {
		request.Header.Set("Session", u.session)
	}
	r, err := u.client.Do(request)
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	if u.session == "" {
		u.session = r.Header.Get("Session")
	}
	text, _ := io.ReadAll(r.Body)
	return string(text)
}

var stickyKeys = map[string]string{"cookie": "cookie:sid", "session": "session-header:Session", "header": "header:User"}

// stickyServices has one service for each kind of stickiness.
func stickyServices(connects ...string) (config string) {
	for name, key := range stickyKeys {
		config += proxyNamed(name, "http.proxy", patientDial+"<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>"+key+"</kz:connect.hash>", connects...)
	}
	return config
}

func logInUsers() (users []*stickyUser) {
	for service := range stickyKeys {
		for i := range 12 {
			u := &stickyUser{service: service, name: fmt.Sprint("user", i), client: http.Client{Jar: testkit.Must(cookiejar.New(nil)), Timeout: 2 * patience}}
			u.home = u.get("/login")
			users = append(users, u)
		}
	}
	return users
}

// wantAtHome has each user send a request, which its own backend must serve.
func wantAtHome(t *testing.T, requests *sync.WaitGroup, when string, users []*stickyUser) {
	for _, u := range users {
		requests.Go(func() {
			if got := u.get("/"); got != u.home {
				t.Errorf("%s: a user of %s by %s got %.40q", when, u.home, u.service, got)
			}
		})
	}
}

// awaitDown waits until each service has marked an endpoint down.
func awaitDown(t *testing.T, g *Gateway) {
	for _, s := range g.services.list {
		eventually(t, s.conf.Name+" to suspect a backend", func() bool {
			return slices.ContainsFunc(s.pool().Endpoints(), func(e *upstream.Endpoint) bool { return !e.InRotation() })
		})
	}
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
		eventually(t, "the TCP clients", func() bool { return g.services.byName["tcp"].pool().Backends()[0].Figures().Connections == 3 })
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

// The clients of other members fill the queue, so nothing tells this member that the host is alive.
func TestSessionsOutlastAPausedReplica(t *testing.T) {
	testkit.Slow(t)
	withFirewall(t, func(func(string)) {
		const pausing = "127.0.0.2:3000"
		stop := serveOn(t, testkit.Must(net.Listen("tcp", pausing)), replica("a"))
		serve(t, "127.0.0.3:3000", replica("b"))
		g := start(t, stickyServices("http://"+pausing+"/", "http://127.0.0.3:3000/"))
		users := logInUsers()

		stop()
		paused := listenPaused(t, pausing)
		openClients(t, pausing, shortQueue+1)
		eventually(t, "a full listen queue", paused.isFull)
		var requests sync.WaitGroup
		wantAtHome(t, &requests, "at the start of the pause", users)
		awaitDown(t, g)
		wantAtHome(t, &requests, "while the replica is down", users)
		if got := (&stickyUser{service: "cookie"}).get("/login"); got != "b" {
			t.Errorf("a new session got %.40q", got)
		}
		time.Sleep(twoSweeps)
		paused.resume(replica("a"))
		requests.Wait()
		wantAtHome(t, &requests, "afterwards", users)
		requests.Wait()
	})
}

func TestSessionsOutlastASilentPath(t *testing.T) {
	testkit.Slow(t)
	withFirewall(t, func(iptables func(string)) {
		var connects []string
		for _, addr := range []string{"127.0.0.2:3000", "127.0.0.3:3000", "127.0.0.4:3000"} {
			serve(t, addr, replica(addr))
			connects = append(connects, "http://"+addr+"/")
		}
		g := start(t, stickyServices(connects...))
		users := logInUsers()
		// While no request is on its way to the other replicas, they still seem to be up.
		active := slices.DeleteFunc(slices.Clone(users), func(u *stickyUser) bool { return u.home != "127.0.0.2:3000" })

		iptables("-A INPUT -p tcp --dport 3000 -j DROP")
		var requests sync.WaitGroup
		wantAtHome(t, &requests, "during the outage", active)
		awaitDown(t, g)
		time.Sleep(twoSweeps)
		iptables("-F")
		requests.Wait()
		wantAtHome(t, &requests, "afterwards", users)
		requests.Wait()
	})
}

// The WebSocket loses its connection to the silence timeout, and returns to the backend that has its room.
func TestHandoverWaitsForItsOwnBackend(t *testing.T) {
	testkit.Slow(t)
	withFirewall(t, func(iptables func(string)) {
		start(t, echoAt("own", "ws://127.0.0.2:3000/", "")+echoAt("backup", "ws://127.0.0.3:3000/", ""))
		g := start(t, silenceTimeout+proxyNamed("room", "http.proxy", patientDial+"<kz:handover>any-end</kz:handover><kz:handover.wait>60s</kz:handover.wait>"+
			"<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>path</kz:connect.hash><kz:connect.weights>1,0</kz:connect.weights>",
			"http://127.0.0.2:3000/", "http://127.0.0.3:3000/"))
		socket := mustEcho(t, "127.0.0.1", "ws://"+silenceFront+"/room/")
		backends := g.services.byName["room"].pool().Backends()

		iptables("-A INPUT -d 127.0.0.2 -j DROP")
		eventually(t, "the handover", func() bool { return backends[0].Figures().Connections == 0 })
		time.Sleep(twoSweeps)
		iptables("-F")
		echoes(t, socket, "still here")
		if own, backup := backends[0].Figures().Connections, backends[1].Figures().Connections; own != 1 || backup != 0 {
			t.Errorf("its own backend has %d connections, and the backup %d", own, backup)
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
