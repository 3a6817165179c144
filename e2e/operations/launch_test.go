//go:build linux

package operations

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestSecondProcessIsRefused starts a second process on addresses that are
// already served: each kind of listener refuses it, with the address in the
// message, and the first process does not notice.
func TestSecondProcessIsRefused(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	f.Start()
	m := f.Members[0]
	c := harness.NewCrowd(t, f, 5)
	for _, v := range []struct {
		name, addr string
		change     func(c *harness.Config)
	}{
		{"cluster accept", strings.TrimPrefix(m.ID(), "tcp://"), func(*harness.Config) {}},
		{"service accept", m.Addr(), func(c *harness.Config) { c.Cluster = nil }},
	} {
		t.Run(v.name, func(t *testing.T) {
			second := harness.NewFleet(t, harness.FleetSpec{Members: 1})
			s := second.Members[0]
			s.Conf = m.Conf
			v.change(&s.Conf)
			s.Launch()
			if code := s.Exit(harness.Patience); code != harness.ExitFailed {
				t.Errorf("exit status %d, want %d", code, harness.ExitFailed)
			}
			text := s.Text(0)
			if !strings.Contains(text, "already in use") || !strings.Contains(text, fmt.Sprintf("; in use by \"kzfast\" (pid %d)", m.Cmd.Process.Pid)) || !strings.Contains(text, v.addr) {
				t.Errorf("no clear message about %s:\n%s", v.addr, text)
			}
			if !strings.HasSuffix(text, "Gateway failed to launch\n") || strings.Contains(text, harness.Started) {
				t.Errorf("the last word is not that it failed:\n%s", text)
			}
		})
	}
	c.Speak()
	c.Settle(harness.Patience, "clients of the first process")
	if n := len(c.Since(time.Time{}).Ends); n > 0 {
		t.Errorf("%d clients of the first process lost their connection", n)
	}
}

// TestSharedAddressIsServedByBoth is the other side: with the option on both
// sides two processes serve one address, and either may die.
func TestSharedAddressIsServedByBoth(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Shared: true, Discovery: harness.Multicast})
	f.Start()
	c := harness.NewCrowd(t, f, 40)
	c.Speak()
	for _, m := range f.Members {
		m.Kill()
		c.Settle(harness.Patience, "clients after the end of "+m.Name)
		m.Start()
		f.Formed(f.Members...)
	}
}

var faultLine = regexp.MustCompile(`^\S+/member-1\.xml:\d+:\d+: \[[A-Z]+-\d+\] error: .+[a-z]`)

// TestConfigurationWithErrors shows that all faults are told, each with its
// place, that the status is 255, and that nothing is bound: every address of
// the configuration is taken by the test, which the process never learns.
func TestConfigurationWithErrors(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	m := f.Members[0]
	touched := make(chan string, 10)
	for _, addr := range []string{m.Addr(), strings.TrimPrefix(m.ID(), "tcp://")} {
		hold(t, addr, touched)
	}

	m.Launch()
	if code := m.Exit(harness.Patience); code != harness.ExitFailed {
		t.Fatalf("a good configuration on taken addresses: exit status %d, want %d", code, harness.ExitFailed)
	}
	if !strings.Contains(m.Text(0), "already in use") {
		t.Fatalf("the process did not meet our listeners, so this test shows nothing:\n%s", m.Text(0))
	}

	good := m.Conf
	for _, c := range []struct {
		name   string
		change func(c *harness.Config)
		faults []string
	}{
		{"three faults", func(c *harness.Config) {
			c.Services[1].Type = "ecko"
			c.Services[0].Properties = []harness.Setting{{Name: "kz:balancer.mode", Text: "sideways"}}
			c.Gateway = []harness.Setting{{Name: "kz:loops", Text: "many"}}
		}, []string{"ecko", "sideways", "many"}},
		{"accept address is not local", func(c *harness.Config) {
			elsewhere := *c.Cluster
			elsewhere.Accept = "tcp://203.0.113.7:5942"
			c.Cluster = &elsewhere
		}, []string{"203.0.113.7"}},
		{"balancer behind a balancer", func(c *harness.Config) { c.Services[0].Balances = []string{f.URI()} }, []string{"cannot be behind another balancer"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m.Conf = good
			m.Conf.Services = append([]harness.ServiceElement(nil), good.Services...)
			c.change(&m.Conf)
			m.Launch()
			if code := m.Exit(harness.Patience); code != harness.ExitFailed {
				t.Errorf("exit status %d, want %d", code, harness.ExitFailed)
			}
			text := m.Text(m.Began)
			if strings.Contains(text, "already in use") || strings.Contains(text, "Cluster Member started") {
				t.Errorf("it tried to bind:\n%s", text)
			}
			for _, want := range c.faults {
				if !faulty(text, want) {
					t.Errorf("no fault with place and reason about %q:\n%s", want, text)
				}
			}
			if !strings.HasSuffix(text, "Gateway failed to launch\n") {
				t.Errorf("the last word is not that it failed:\n%s", text)
			}
		})
	}
	select {
	case who := <-touched:
		t.Errorf("a process connected to %s", who)
	default:
	}
}

func faulty(text, about string) bool {
	for line := range strings.Lines(text) {
		if faultLine.MatchString(line) && strings.Contains(line, about) {
			return true
		}
	}
	return false
}

// hold listens on addr and tells of anybody who connects.
func hold(t *testing.T, addr string, touched chan<- string) {
	t.Helper()
	l, err := net.Listen("tcp4", addr)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Close()
			touched <- addr
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-done
	})
}
