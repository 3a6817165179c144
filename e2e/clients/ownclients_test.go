//go:build linux

package clients

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestGoClient brings our Go client in by 302 and by directive, and over
// kill -9 of its member to another.
func TestGoClient(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		inBand bool
	}{{"302", false}, {"directive", true}} {
		t.Run(c.name, func(t *testing.T) {
			f := harness.NewFleet(t, harness.FleetSpec{})
			f.Start()
			cl := f.GoClient(f.Options(c.inBand))
			first := cl.Next()
			killed := time.Now()
			first.Kill()
			second := cl.Next()
			took := time.Since(killed)
			if second == first {
				t.Errorf("back on %s, which is dead", first.Name)
			}
			cl.End()
			t.Logf("Go client by %s: kill -9 of %s, echo from %s %.2f s later", c.name, first.Name, second.Name, took.Seconds())
		})
	}
}

// TestJavaScriptClient does the same with our client for JavaScript in Node.
func TestJavaScriptClient(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	harness.KeepsConnected(t, harness.Absolute(t, "node/client.js"))
}

// TestGoClientLeavesAStoppedMember stops the process that the client is on. It
// keeps its connections, accepts new ones and says nothing: only pings tell, and
// only a client that does not wait for the answer gets in elsewhere.
func TestGoClientLeavesAStoppedMember(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{})
	f.Start()
	c := f.GoClient(f.Options(false))
	first := c.Next()
	stopped := time.Now()
	first.Signal(syscall.SIGSTOP)
	second := c.Next()
	took := time.Since(stopped)
	if second == first {
		t.Errorf("back on %s, which is stopped", first.Name)
	}
	c.End()
	t.Logf("Go client: SIGSTOP of %s, echo from %s %.2f s later", first.Name, second.Name, took.Seconds())
}

// TestJavaScriptClientLeavesAStoppedMember does the same with a client that has
// no pings, as in a browser.
func TestJavaScriptClientLeavesAStoppedMember(t *testing.T) {
	harness.Need(t, harness.NodeModules)
	t.Parallel()
	script := harness.Absolute(t, "node/client.js")
	f := harness.NewFleet(t, harness.FleetSpec{})
	f.Start()
	var addresses []string
	for _, m := range f.Members {
		addresses = append(addresses, m.IP)
	}
	p := harness.Start(t, f.Dir, "client-js", nil, "node", script, f.URI(), strings.Join(addresses, ","))
	first := f.EchoedBy(p, 0)
	at := p.Mark()
	stopped := time.Now()
	first.Signal(syscall.SIGSTOP)
	second := f.EchoedBy(p, at)
	took := time.Since(stopped)
	if second == first {
		t.Errorf("back on %s, which is stopped", first.Name)
	}
	t.Logf("JavaScript client: SIGSTOP of %s, echo from %s %.2f s later:\n%s", first.Name, second.Name, took.Seconds(), p.Text(at))
}
