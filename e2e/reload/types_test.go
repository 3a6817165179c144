//go:build linux

package reload

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// Whoever is connected when its service becomes one of another type stays, and is served by that.
// Those who cannot are closed, and a reload says so, also one that is only tried.
func TestReloadOtherType(t *testing.T) { harness.BothWays(t, testReloadOtherType) }

func testReloadOtherType(t *testing.T) {
	r := harness.NewRig(t, 1)
	back, st := harness.NewServer(t, r.Network+".240", harness.TCPEcho), backend.NewStation(t, r.Network+".240")
	shout := harness.NewServer(t, r.Network+".240", func(c net.Conn) {
		defer c.Close()
		p := make([]byte, 100)
		for n, err := c.Read(p); err == nil; n, err = c.Read(p) {
			c.Write([]byte(strings.ToUpper(string(p[:n]))))
		}
	})
	before := harness.Svc("own server", "echo", "ws", "/own", "", "") + harness.Svc("feed", "proxy", "ws", "/feed", "<connect>tcp://"+back.Addr+"</connect>", "") +
		harness.Svc("half", "echo", "ws", "/half", "", "") + harness.Svc("redirects", "echo", "ws", "/redirects", "", "")
	after := harness.Svc("own server", "proxy", "ws", "/own", "<connect>tcp://"+shout.Addr+"</connect>", "") + harness.Svc("feed", "broadcast", "ws", "/feed", "<connect>tcp://"+st.Addr+"</connect>", "") +
		harness.Svc("half", "proxy", "ws", "/half", "<connect>tcp://"+back.Addr+"</connect>", "") + harness.Svc("redirects", "balancer", "ws", "/redirects", "", "")
	m := r.Run(0, before)
	own, feed, half, redirects := m.Connect(t, "/own"), m.Connect(t, "/feed"), m.Connect(t, "/half"), m.Connect(t, "/redirects")
	for _, c := range []*harness.WSConn{own, feed, half, redirects} {
		if err := c.Echo("hello"); err != nil {
			t.Fatal(err)
		}
	}
	fragment := harness.Frame(harness.OpText, []byte("half a"))
	fragment[0] &^= 0x80
	if _, err := half.Write(fragment); err != nil {
		t.Fatal(err)
	}
	if _, p, err := half.AnyFrame(); err != nil || string(p) != "half a" {
		t.Fatalf("%q, %v", p, err)
	}

	file := filepath.Join(r.Dir, m.Name+".xml")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	at := strings.NewReplacer("{ip}", m.IP, "{port}", harness.Itoa(r.Port))
	if err := os.WriteFile(file, []byte(strings.Replace(string(b), at.Replace(before), at.Replace(after), 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	reload := func(flags ...string) string {
		t.Helper()
		said, err := exec.Command(harness.Kzfast(t), append([]string{"reload", "--config", file}, flags...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("reload %v: %v\n%s", flags, err, said)
		}
		return string(said)
	}
	const why = "service has another type"
	if said := reload("--dry-run"); strings.Count(said, "1012  "+why) != 2 {
		t.Errorf("a dry run does not foresee that two clients are closed:\n%s", said)
	}
	if said := reload(); !strings.Contains(said, "2 closed ("+why+")") {
		t.Errorf("two clients were closed, and a reload says: %s", said)
	}

	st.Heard(1)
	st.Say([]byte("news"))
	for name, c := range map[string]*harness.WSConn{"HELLO": own, "news": feed} {
		_ = c.SetDeadline(time.Now().Add(harness.Patience))
		if c == own {
			if err := c.Send(harness.OpText, []byte("hello")); err != nil {
				t.Error(err)
			}
		}
		if got, err := c.Next(); err != nil || string(got) != name {
			t.Errorf("a client heard %q, %v; want %q", got, err, name)
		}
	}
	for name, c := range map[string]*harness.WSConn{"in the middle of a message": half, "of a service that only redirects now": redirects} {
		_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
		var end *harness.Closed
		if _, err := c.Next(); !errors.As(err, &end) || end.Code != 1012 {
			t.Errorf("a client %s: %v, want close code 1012", name, err)
		}
	}
}
