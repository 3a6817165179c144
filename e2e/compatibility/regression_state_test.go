//go:build linux

package compatibility

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

func TestReleasesRegressionsOfState(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{name: "a login is queued while an upgrade changes the backend", run: func(t *testing.T, program string) error {
			return queuedLogin{from: program, to: program, changesBackend: true}.run(t)
		}},
		regression{name: "backends reset the connections of paused sessions", run: func(t *testing.T, program string) error {
			return slotsComeBack(t, program, resetByBackend)
		}},
		regression{name: "clients with a full window close before they acknowledge", run: func(t *testing.T, program string) error {
			return slotsComeBack(t, program, closedByClient)
		}},
	)
}

// The snapshot says whether a queued request logs in.
func TestReleasesKeepAQueuedLoginPrivate(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	if err := (queuedLogin{from: old, to: now, changesBackend: true}).run(t); err != nil {
		t.Error("upgrade:", err)
	}
	if err := (queuedLogin{from: now, to: old}).run(t); err != nil {
		t.Error("rollback:", err)
	}
}

// newLoginBackend responds with the user who has last logged in on the connection, as IIS does. /hold waits for release.
func newLoginBackend(t *testing.T, ip string, held chan<- bool, release <-chan bool) *harness.Server {
	return harness.NewServer(t, ip, func(c net.Conn) {
		defer c.Close()
		for in, user := bufio.NewReader(c), ""; ; {
			r, err := http.ReadRequest(in)
			if err != nil {
				return
			}
			if name, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Negotiate "); ok {
				user = name
			}
			if r.URL.Path == "/hold" {
				held <- true
				<-release
			}
			fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nUser: %s\r\nContent-Length: 0\r\n\r\n", user)
		}
	})
}

// A loginClient sends its requests on one connection.
type loginClient struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

func newLoginClient(t *testing.T, addr string) *loginClient {
	c, err := harness.Plain(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(harness.Deadline())
	return &loginClient{t, c, bufio.NewReader(c)}
}

func (c *loginClient) send(path, lines string) *loginClient {
	fmt.Fprintf(c.conn, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", path, c.conn.RemoteAddr(), lines)
	return c
}

// servedAs reads a response, and returns the user whom the backend has served.
func (c *loginClient) servedAs() string {
	c.t.Helper()
	r, err := harness.ReadReply(c.in)
	if err != nil || r.Status != http.StatusOK {
		c.t.Fatalf("response %v, %v", r, err)
	}
	return r.Header.Get("User")
}

// A queuedLogin is an upgrade during which a request with a Negotiate login waits for a backend.
type queuedLogin struct {
	from, to       string // programs
	changesBackend bool
}

func (q queuedLogin) run(t *testing.T) error {
	r, held, release := harness.NewRig(t, 1), make(chan bool, 1), make(chan bool)
	defer close(release)
	m := r.Members[0]
	newConfig := func() string {
		connect := harness.Elements("connect", "http://"+newLoginBackend(t, m.IP, held, release).Addr+"/")
		return "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>" + harness.Svc("app", "http.proxy", "http", "/", connect, harness.Props("kz:connect.maximum", "1"))
	}
	m.Install(q.from)
	r.Run(0, newConfig())
	holder := newLoginClient(t, m.Addr()).send("/hold", "")
	harness.Await(t, held)
	ann := newLoginClient(t, m.Addr()).send("/", "Authorization: Negotiate ann\r\n")
	m.WantSum(1, 1, "gateway_upstream_waiting")
	if q.changesBackend {
		r.WriteConfig(m, newConfig())
	}
	if q.from == q.to {
		m.ReplaceProgram()
		m.Operate(q.from, "reload")
	} else {
		m.Upgrade(q.from, q.to)
	}
	holder.conn.Close()

	if user := ann.servedAs(); user != "ann" {
		t.Fatalf("ann is served as %q", user)
	}
	if user := newLoginClient(t, m.Addr()).send("/", "").servedAs(); user != "" {
		return fmt.Errorf("a stranger is served as %s", user)
	}
	if user := ann.send("/", "").servedAs(); user != "ann" {
		return errors.New("ann has lost her login")
	}
	return nil
}

// A stalledSession is a resumable WebSocket whose client reads, but never acknowledges anything.
type stalledSession struct {
	client, backend *harness.WSConn
}

// slotsComeBack opens sessions at a backend with two slots, and ends each in that way. There are many, because a race
// decides whether one keeps its slot.
func slotsComeBack(t *testing.T, program string, end func(*testing.T, stalledSession)) error {
	r, backends := harness.NewRig(t, 1), make(chan *harness.WSConn, 2)
	m := r.Members[0]
	backend := harness.WSBackend(t, m.IP, func(_ *http.Request, c *harness.WSConn) {
		backends <- c
		<-t.Context().Done()
	})
	m.Install(program)
	r.Run(0, harness.Svc("app", "http.proxy", "http", "/", harness.Elements("connect", "http://"+backend.Addr+"/"), harness.Props(
		"kz:handover", "any-end", "kz:client.grace", "2 seconds", "kz:connect.maximum", "2", "kz:response.timeout", "1 second")))
	for i := range 8 {
		conn, err := harness.Plain(m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		c := &harness.WSConn{Conn: conn, In: bufio.NewReader(conn)}
		_ = c.SetDeadline(time.Now().Add(20 * time.Second)) // a slot is back after the grace period and a second
		_, _ = io.WriteString(c, harness.UpgradeRequest(m.Addr(), "/", "Kz-Session: token"))
		if reply, err := harness.ReadReply(c.In); err != nil || reply.Status != http.StatusSwitchingProtocols {
			return fmt.Errorf("handshake %d gets %v, %w", i, reply, err)
		}
		_ = c.SetDeadline(time.Time{})
		go func() { _, _ = io.Copy(io.Discard, c) }()
		s := stalledSession{c, harness.Await(t, backends)}
		s.fillWindow(t)
		end(t, s)
	}
	return nil
}

// fillWindow has the backend send more than kz:client.window. The last Pong shows that the gateway has read that, and so has paused.
func (s stalledSession) fillWindow(t *testing.T) {
	for _, size := range []int{200 << 10, 200 << 10, 1} {
		message := wsproto.AppendFrame(nil, wsproto.OpBinary, make([]byte, size))
		_, _ = s.backend.Write(wsproto.AppendFrame(message, wsproto.OpPing, nil))
		s.wantAtBackend(t, wsproto.OpPong)
	}
}

func (s stalledSession) wantAtBackend(t *testing.T, op wsproto.Opcode) {
	t.Helper()
	if first, _, err := s.backend.RawFrame(); err != nil || first != 0x80|byte(op) {
		t.Fatalf("the backend gets the frame %#x, %v; want %v", first, err, op)
	}
}

// resetByBackend has the backend leave unnoticed. The client's first message provokes a reset, its second a failed write, and
// then it leaves too.
func resetByBackend(_ *testing.T, s stalledSession) {
	s.backend.Reply(0x81, []byte("unread"))
	s.backend.Close()
	_ = s.client.Send(byte(wsproto.OpBinary), make([]byte, 200<<10))
	_ = s.client.Send(byte(wsproto.OpBinary), make([]byte, 200<<10))
	_ = s.client.Conn.(*net.TCPConn).CloseWrite()
}

// closedByClient has the client send a Close frame, which the backend answers.
func closedByClient(t *testing.T, s stalledSession) {
	_ = s.client.Send(byte(wsproto.OpClose), nil)
	s.wantAtBackend(t, wsproto.OpClose)
	s.backend.Reply(0x88, nil)
}
