//go:build linux

package security

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestFileLimit: a member with 256 descriptors, 100 clients on
// it, and 1,000 attempts to connect that hold what they get. With the limit
// that the member computes for itself it never runs out; with one configured
// far too high it does, and has to live with that.
func TestFileLimit(t *testing.T) {
	t.Parallel()
	t.Run("own limit", func(t *testing.T) { fileLimit(t, nil) })
	t.Run("no descriptor left", func(t *testing.T) { fileLimit(t, []harness.Setting{{Name: "kz:maximum.connections", Text: "5000"}}) })
}

func fileLimit(t *testing.T, gateway []harness.Setting) {
	const held, attempts = 100, 1000
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Shell: "ulimit -n 256;", Gateway: gateway})
	f.Start()
	m := f.Members[0]
	var clients []*harness.WSConn
	for i := range held {
		c, err := harness.Open(harness.From(f.Network, i), m.Addr(), m.URI())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients = append(clients, c)
	}
	echoAll := func(when string) {
		t.Helper()
		for i, c := range clients {
			if err := c.Echo(when); err != nil {
				t.Fatalf("client %d of %d %s: %v", i, held, when, err)
			}
		}
	}
	echoAll("before the attack")

	began := time.Now()
	storm := attack(f, m, attempts)
	served, turnedAway := storm.tally()
	full := m.Files()
	echoAll("under attack")
	if turnedAway == 0 {
		t.Error("nobody was turned away: the limit was not reached and nothing is shown")
	}
	if served == 0 {
		t.Error("nobody was served: the member gave up accepting altogether")
	}
	harness.Eventually(t, harness.Patience, func() bool { return time.Since(began) > 2*time.Second }, "time")
	echoAll("after two seconds of it")

	storm.leave()
	left := time.Now()
	harness.Eventually(t, harness.Patience, func() bool {
		c, err := harness.Open(harness.Plain, m.Addr(), m.URI())
		if err != nil {
			return false
		}
		defer c.Close()
		return c.Echo("after the attack") == nil
	}, "%s does not take clients again", m.Name)
	back := time.Since(left)
	echoAll("after the attack")
	f.Targets(m.Addr(), f.Members...)
	for _, o := range f.Members {
		if text := o.Text(o.Began); strings.Contains(text, "has gone down") {
			t.Errorf("%s saw a member go down", o.Name)
		}
	}
	t.Logf("256 descriptors, %d clients, %d attempts: %d served, %d turned away, %d descriptors at the height; 0 of %d connections lost; new clients %.2f s after the attackers left",
		held, attempts, served, turnedAway, full, held, back.Seconds())
}

// An onslaught is connections that hold on to what they get.
type onslaught struct {
	conns  []net.Conn
	failed int
}

// attack makes n connections and holds them; each sends a handshake.
func attack(f *harness.Fleet, m *harness.Member, n int) *onslaught {
	s := new(onslaught)
	for i := range n {
		c, err := harness.From(f.Network, i)(m.Addr())
		if err != nil {
			s.failed++
			continue
		}
		_, _ = io.WriteString(c, harness.UpgradeRequest(m.Addr(), "/echo"))
		s.conns = append(s.conns, c)
	}
	return s
}

// tally reads each connection's first bytes: served are those that were
// answered with 101, turned away all others.
func (s *onslaught) tally() (served, turnedAway int) {
	var mu sync.Mutex
	var reading sync.WaitGroup
	for _, c := range s.conns {
		reading.Go(func() {
			ok := gets101(c)
			mu.Lock()
			defer mu.Unlock()
			if ok {
				served++
			} else {
				turnedAway++
			}
		})
	}
	reading.Wait()
	return served, turnedAway + s.failed
}

func gets101(c net.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
	var b [12]byte
	_, err := io.ReadFull(c, b[:])
	return err == nil && string(b[:]) == "HTTP/1.1 101"
}

func (s *onslaught) leave() {
	for _, c := range s.conns {
		c.Close()
	}
}
