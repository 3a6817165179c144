//go:build linux

package compatibility

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

var withGrace = harness.Props("kz:client.grace", "5 minutes")

// A graceCluster has a member of this tree with kz:client.grace, and a member of the latest release without it.
type graceCluster struct {
	*harness.Rig
	now, old *harness.Member
	prompts  atomic.Int64 // POST requests that the backend has seen
}

func newGraceCluster(t *testing.T) *graceCluster {
	c := &graceCluster{Rig: harness.NewRig(t, 2)}
	c.now, c.old = c.Members[0], c.Members[1]
	c.now.Install(harness.Kzfast(t))
	c.old.Program = harness.Latest.Program(t)
	sockets := harness.WSBackend(t, c.now.IP, func(_ *http.Request, ws *harness.WSConn) {
		for first, payload, err := ws.RawFrame(); err == nil; first, payload, err = ws.RawFrame() {
			if strings.HasPrefix(string(payload), "\uf0ff") {
				t.Errorf("the backend got the control message %q", payload)
			}
			ws.Reply(first, payload)
		}
	})
	events := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method != http.MethodPost {
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, "data: %d\n\n", c.prompts.Add(1))
		_ = http.NewResponseController(w).Flush()
		<-req.Context().Done()
	}))
	t.Cleanup(func() {
		events.CloseClientConnections()
		events.Close()
	})
	key := harness.ClusterKey(t)
	for i, properties := range []string{withGrace, ""} {
		c.Run(i, harness.Elements("cluster", harness.Elements("name", c.Cluster, "accept", c.Members[i].ID(), "connect", c.Members[1-i].ID(),
			"kz:name", c.Members[i].Name, "kz:profile", "wan", "kz:key-file", key))+
			sharedService(c.now.IP, "chat", "proxy", "ws", sockets.Addr, properties)+
			sharedService(c.now.IP, "events", "http.proxy", "http", events.Listener.Addr().String(), properties))
	}
	c.SeeOneAnother()
	return c
}

// sharedService renders a service that has the same URI at every member.
func sharedService(host, name, kind, scheme, backend, properties string) string {
	return harness.Elements("service", harness.Elements("name", name, "accept", scheme+"://"+host+":{port}/"+name+"/",
		"connect", scheme+"://"+backend+"/", "type", kind)+properties+harness.Options(scheme+".bind", "{ip}:{port}"))
}

func (c *graceCluster) url(scheme, service string) string {
	return fmt.Sprintf("%s://%s/%s/", scheme, c.now.Addr(), service)
}

// A lossyPath leads a client to one member after the other.
type lossyPath struct {
	mu    sync.Mutex
	to    *harness.Member
	conns []net.Conn // a stream has another one for its acknowledgements
}

func (p *lossyPath) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	conn, err := new(net.Dialer).DialContext(ctx, network, p.to.Addr())
	if err == nil {
		p.conns = append(p.conns, conn)
	}
	return conn, err
}

// cut closes the connections, and leads the next one to m.
func (p *lossyPath) cut(m *harness.Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.to = m
	for _, conn := range p.conns {
		conn.Close()
	}
}

// chat opens a WebSocket at m, and verifies an echo.
func (c *graceCluster) chat(m *harness.Member, o client.Options) (*client.Conn, *lossyPath) {
	c.T.Helper()
	path := &lossyPath{to: m}
	o.DialContext, o.AnswerTimeout, o.HandshakeTimeout = path.dial, harness.Patience, harness.Patience
	conn, err := client.Dial(c.Ctx, c.url("ws", "chat"), o)
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() { _ = conn.Close(wsproto.CodeNormal, "") })
	c.wantEcho(conn)
	return conn, path
}

func (c *graceCluster) wantEcho(conn *client.Conn) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.Ctx, harness.Patience)
	defer cancel()
	err := conn.Write(ctx, client.Text("hello"))
	if m, readErr := conn.Read(ctx); string(m.Data) != "hello" {
		c.T.Fatalf("echo %q: %v", m.Data, errors.Join(err, readErr))
	}
}

func (c *graceCluster) wantClose(conn *client.Conn, code wsproto.Code, isLost bool) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.Ctx, harness.Patience)
	defer cancel()
	_, err := conn.Read(ctx)
	if e, ok := errors.AsType[*client.CloseError](err); !ok || e.Code != code || errors.Is(err, client.ErrSessionLost) != isLost {
		c.T.Errorf("the connection ended with %v; want code %d, session lost: %v", err, code, isLost)
	}
}

// stream begins an event stream at m with client.Transport, and reads its first event.
func (c *graceCluster) stream(m *harness.Member) (rest io.Reader, path *lossyPath) {
	c.T.Helper()
	path = &lossyPath{to: m}
	via := &http.Client{Transport: &client.Transport{Base: &http.Transport{DialContext: path.dial}}, Timeout: harness.Patience}
	res, err := via.Post(c.url("http", "events"), "text/plain", nil) //nolint:bodyclose // at the end of the test
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() { res.Body.Close() })
	body := bufio.NewReader(res.Body)
	if line, err := body.ReadString('\n'); !strings.HasPrefix(line, "data: ") {
		c.T.Fatalf("%s: %q, %v", res.Status, line, err)
	}
	return body, path
}

// Clients that cannot resume, or whose member cannot, learn of a cut as they always have.
func TestReleasesResumptionInOneCluster(t *testing.T) {
	t.Parallel()
	c := newGraceCluster(t)
	harness.Output(t, exec.Command(c.old.Program, "client", c.url("ws", "chat"), "--count", "3", "--timeout", harness.Patience.String()))

	conn, path := c.chat(c.old, client.Options{})
	path.cut(c.old)
	c.wantClose(conn, wsproto.CodeAbnormal, false)

	conn, path = c.chat(c.now, client.Options{NoResume: true})
	path.cut(c.now)
	c.wantClose(conn, wsproto.CodeAbnormal, false)

	conn, path = c.chat(c.now, client.Options{})
	path.cut(c.now)
	c.wantEcho(conn)
	path.cut(c.old)
	c.wantClose(conn, wsproto.CodeAbnormal, true)

	for _, m := range c.Members {
		rest, path := c.stream(m)
		path.cut(c.old)
		if _, err := io.Copy(io.Discard, rest); err == nil || errors.Is(err, client.ErrSessionLost) != (m == c.now) {
			t.Errorf("the stream of %s ended with %v", m.Name, err)
		}
	}
	if n := c.prompts.Load(); n != 2 {
		t.Errorf("the backend has seen %d requests for 2 streams", n)
	}
}

// A resumable WebSocket outlasts a rollback to the latest release and the upgrade from it, and resumes after each.
func TestReleasesUpgradeKeepsResumableSessions(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	now, c := harness.Kzfast(t), newGraceCluster(t)
	conn, path := c.chat(c.now, client.Options{})
	for _, way := range []struct{ from, to string }{{now, old}, {old, now}} {
		c.now.Upgrade(way.from, way.to)
		c.wantEcho(conn)
		path.cut(c.now)
		c.wantEcho(conn)
	}
}
