//go:build linux

package resume

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// beginStream opens a stream at the first member and leaves it. The result returns to it at the second, and gives the status.
func beginStream(t *testing.T) (s *site, comeBack func() int) {
	s = newSite(t)
	s.start("http.proxy", "http", backend.TwoEvents(t, s.Network+".201"), "", "")
	target := "http://" + s.network.addr + "/"
	session := strings.Fields(backend.FirstEvent(t, target, "Kz-Session", "stream").Header.Get("Kz-Session"))
	s.network.leadTo(s.Members[1])
	return s, func() int {
		r := backend.FirstEvent(t, target+"?.kresume="+session[0], "Kz-Session", fmt.Sprint(session[1], " ", len("data: one\n\n")))
		if r.Status == http.StatusOK && r.Data != "two" {
			t.Errorf("the stream went on with %q, want two", r.Data)
		}
		return r.Status
	}
}

func (s *site) freezeOwner() {
	s.Members[0].Signal(syscall.SIGSTOP)
	s.t.Cleanup(s.Members[0].Kill)
	s.waitForOwnerDown()
}

func (s *site) waitForOwnerDown() {
	harness.Eventually(s.t, harness.Patience, func() bool { return s.Members[1].Events(s.t, "cluster.member_down") > 0 }, "the owner is not declared dead")
}

func TestFrozenOwnerKeepsItsSessions(t *testing.T) {
	t.Parallel()
	s, comeBack := beginStream(t)
	s.freezeOwner()
	if status := comeBack(); status != http.StatusServiceUnavailable {
		t.Errorf("while the owner is frozen: status %d, want 503", status)
	}
	s.Members[0].Signal(syscall.SIGCONT)
	if status := comeBack(); status != http.StatusOK {
		t.Errorf("after the thaw: status %d, want 200", status)
	}
}

func TestKilledOwnerIsGoneAtOnce(t *testing.T) {
	t.Parallel()
	s, comeBack := beginStream(t)
	s.Members[0].Kill()
	s.waitForOwnerDown() // a return that is being relayed at that moment gets 503, and its client tries again
	if status := comeBack(); status != http.StatusGone {
		t.Errorf("status %d, want 410", status)
	}
	s.Members[1].WantSum(1, 1, "gateway_resumable_returns_total", `result="owner_gone"`)
}

func TestReturnToDeadOwnerAtBalancerDialsNoBackend(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	var dials atomic.Int32
	backend := harness.NewServer(t, r.Network+".201", func(c net.Conn) {
		dials.Add(1)
		_, _ = c.Write([]byte("hello"))
	})
	r.RunCluster("<service><name>public</name><accept>ws://{ip}:{port}/public</accept><type>balancer</type></service>" +
		"<service><name>app</name><accept>ws://{ip}:{port}/app</accept><connect>tcp://" + backend.Addr + "</connect><balance>ws://{ip}:{port}/public</balance>" +
		"<type>proxy</type>" + harness.Props("kz:client.grace", "30 s") + "</service>")
	m := r.Members[0]
	harness.Eventually(t, harness.Patience, func() bool { return m.Events(t, "cluster.member_up") > 0 }, "the members do not meet")
	m.Connect(t, "/public").Hears(t, "hello")
	before := dials.Load()
	const word = "abcdefghijklmnop"
	message, err := m.Connect(t, "/public", "Kz-Session: "+word+"."+strings.Repeat("Q", 22)).Next()
	if err != nil || !strings.Contains(string(message), "X"+word) {
		t.Errorf("got %q, %v; want to be told that the session is lost", message, err)
	}
	if n := dials.Load() - before; n > 0 {
		t.Errorf("the return opened %d backend connections", n)
	}
}
