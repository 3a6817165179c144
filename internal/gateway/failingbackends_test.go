package gateway

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// wantTrouble looks for trouble as the gateway does, but as if time passed ten times as fast, until there is
// an alarm with that name whose text and remedy have all words; name "" waits until there is none.
func (g *Gateway) wantTrouble(t *testing.T, name string, words ...string) (found api.Trouble) {
	t.Helper()
	var list []api.Trouble
	now := time.Now()
	for end := now.Add(patience); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		now = now.Add(200 * time.Millisecond)
		list = g.doctor().Troubles(now)
		if name == "" && len(list) == 0 {
			return found
		}
		for _, found = range list {
			if found.Name == name && containsAll(found.Text+" "+found.Remedy, words) {
				return found
			}
		}
	}
	t.Fatalf("want %s with %q, got %+v", name, words, list)
	return found
}

func containsAll(text string, words []string) bool {
	for _, w := range words {
		if !strings.Contains(text, w) {
			return false
		}
	}
	return true
}

// A client that comes and goes.
func visit(t *testing.T, at string) {
	t.Helper()
	c, err := net.DialTimeout("tcp", at, patience)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(patience))
	_, _ = io.WriteString(c, "hello")
	_, _ = c.Read(make([]byte, 5))
}

func TestBackEndGone(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.49")
	at, one, two := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	closeTwo := echoServer(t, two)
	g := start(t, fmt.Sprintf("<service><name>wire</name><accept>tcp://%s</accept>\n<connect>tcp://%s</connect>\n<connect>tcp://%s</connect><type>proxy</type></service>", at, one, two))
	if list := g.doctor().Troubles(time.Now()); len(list) > 0 {
		t.Errorf("nobody has come yet: %+v", list)
	}
	visit(t, at)
	// Nobody else comes: the gateway finds out by itself whether that was a mishap.
	found := g.wantTrouble(t, "back_end_down", "one of 2 backends of service wire is down: tcp://"+one, "connection refused", "start it", "member.xml:2")
	if found.Severity != api.Warning {
		t.Errorf("one of two: %+v", found)
	}
	if s := g.services.Services()[0]; s.State != "up" || s.Condition() != "impaired" || len(s.Troubles) != 1 || s.BackEnds[0].State != "down" || s.BackEnds[1].State != "active" {
		t.Errorf("one of two: %+v", s)
	}
	closeTwo()
	visit(t, at)
	found = g.wantTrouble(t, "back_end_down", "2 of 2 backends", one, two, "clients are rejected")
	if found.Severity != api.Critical {
		t.Errorf("both: %+v", found)
	}
	if s := g.services.Services()[0]; s.Condition() != "failing" || len(s.Troubles) != 2 {
		t.Errorf("both: %+v", s)
	}
	echoServer(t, one)
	echoServer(t, two)
	g.wantTrouble(t, "")
}

// A watch looks at the first back end of the first service, at times that the test chooses.
type watch struct {
	*upstream.Backend
	now time.Time
}

func newWatch(g *Gateway) *watch {
	s := g.services.list[0]
	w := &watch{s.upstreams()[0], time.Now()}
	w.Evaluate(w.now)
	return w
}

// second passes, in which a client may have come.
func (w *watch) second() upstream.Health {
	w.now = w.now.Add(time.Second)
	w.Evaluate(w.now)
	return w.Health()
}

// Every second connection is dropped, in either way that there is.
func TestBackEndDropsConnections(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.40")
	for _, how := range []string{"closed", "reset"} {
		t.Run(how, func(t *testing.T) {
			l, err := net.Listen("tcp", freeport.At(t, ip))
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			var drops atomic.Bool
			go func() {
				for {
					c, err := l.Accept()
					if err != nil {
						return
					}
					if !drops.Load() {
						go func() { _, _ = io.Copy(c, c); c.Close() }()
						continue
					}
					if how == "reset" {
						_ = c.(*net.TCPConn).SetLinger(0)
					}
					c.Close()
				}
			}()
			at := freeport.At(t, ip)
			g, err := New(load(t, fmt.Sprintf("<service><name>wire</name><accept>tcp://%s</accept><connect>tcp://%s</connect><type>proxy</type></service>", at, l.Addr())), Options{})
			if err != nil {
				t.Fatal(err)
			}
			g.services.list[0].backends.List = nil // the test chooses when it is evaluated
			g.services.list[0].upstreams()[0].Probe = nil
			if err := g.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { stopGateway(t, g) })
			w := newWatch(g)
			for n := range 10 {
				drops.Store(n%2 == 0)
				wasWorking, wasFailing, _ := w.OutcomeCounts()
				eventually(t, "it is counted", func() bool { // not if the back end took a second to drop it
					if drops.Load() {
						listen(t, at)
					} else {
						visit(t, at)
					}
					eventually(t, "the connection ends, at which an early FIN is judged", func() bool {
						return g.services.list[0].upstreams()[0].Summary().Connections == 0
					})
					worked, failed, _ := w.OutcomeCounts()
					return drops.Load() && failed > wasFailing || !drops.Load() && worked > wasWorking
				})
				if h := w.second(); (h.Condition == outage.Unsteady) != (n >= 8) {
					t.Errorf("after %d connections: %+v", n+1, h)
				}
			}
			for range 30 {
				w.second()
			}
			if h := w.Health(); h.Condition != "" {
				t.Errorf("nobody was dropped for 30 s: %+v", h)
			}
		})
	}
}

// listen connects, and says nothing until the other side has ended the connection.
func listen(t *testing.T, at string) {
	t.Helper()
	c, err := net.DialTimeout("tcp", at, patience)
	if errors.Is(err, syscall.ECONNRESET) {
		return // the gateway passed the backend's reset on before the dial had returned
	}
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(patience))
	_, _ = c.Read(make([]byte, 5))
}

// The doctor tries back ends that nobody uses, and says so before there is an alarm.
func TestDoctorTriesBackEnds(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.48")
	back := freeport.At(t, ip)
	end := echoServer(t, back)
	g := start(t, fmt.Sprintf("<service><name>wire</name><accept>tcp://%s</accept>\n<connect>tcp://%s</connect><type>proxy</type></service>", freeport.At(t, ip), back))
	eventually(t, "all is well", func() bool { return len(g.backends.Check(t.Context())) == 0 })
	end()
	list := g.backends.Check(t.Context())
	if len(list) != 1 || !strings.Contains(list[0].Text, "the backend of service wire is down: tcp://"+back) || !strings.Contains(list[0].Remedy, "member.xml:2") {
		t.Errorf("got %+v", list)
	}
	g.wantTrouble(t, "back_end_down", "service wire")
}

// The code in a back end's URI is a secret, and no reason to send anybody to another one.
func TestDoctorHidesCodes(t *testing.T) {
	ip := freeport.Loopback("127.0.0.48")
	g := start(t, fmt.Sprintf("<service><name>wire</name><accept>ws://%s/</accept>\n<connect>ws://%s/?code=geheim1</connect>\n<connect>ws://%s/?code=geheim2</connect><type>proxy</type></service>",
		freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)))
	list := g.backends.Check(t.Context())
	if len(list) != 2 {
		t.Fatalf("got %+v", list)
	}
	both := fmt.Sprintf("%+v", list)
	if strings.Contains(both, "geheim") || !strings.Contains(both, "member.xml:2") || !strings.Contains(both, "member.xml:3") {
		t.Errorf("got %s", both)
	}
}
