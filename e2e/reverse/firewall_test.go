//go:build linux

package reverse

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A firewall is the only way between two networks of a lab.
//
//	[outer 1]──┐                              ┌──[inner 1]
//	[outer 2]──┤ 10.77.0 ─[firewall]─ 10.78.0 ┤
//	[clients]──┘                              └──[inner 2]
type firewall struct {
	*harness.Lab
	era int // marks the connections that are opened now
}

// The namespaces behind those of the four gateways.
const (
	clientsHost  = 4
	firewallHost = 5
)

// newFirewalled prepares two outer and two inner gateways. The firewall has no rules yet, and routes both ways.
func newFirewalled(t *testing.T) (*perimeter.DMZ, *firewall) {
	t.Helper()
	harness.Installed(t, "iptables", "iptables")
	const inside, outerSide, innerSide = "10.78.0", "10.77.0.6", "10.78.0.254"
	w := &firewall{Lab: harness.NewLab(t, 6)}
	if _, err := w.iptables("-A INPUT -m conntrack --ctstate NEW -m connmark --mark 1 -j CONNMARK --set-mark 1"); err != nil {
		t.Skipf("this kernel has no firewall that follows connections: %v", err)
	}
	d := perimeter.DMZOf(&harness.Rig{Fleet: harness.NewFleet(t, harness.FleetSpec{Members: 2, Lab: w.Lab}), Ctx: t.Context()}, 2)
	hosts := harness.HostsFile(t, d.Dir, d.Members[0].IP+" edge.example.com", d.Members[1].IP+" edge.example.com")
	d.Around = func(m *harness.Member, argv ...string) []string {
		return w.Command(slices.Index(d.Gateways(), m), hosts, argv...)
	}
	d.Dial = w.Inside(clientsHost)

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	onSwitch := func(args ...string) {
		t.Helper()
		must(harness.IP(append([]string{"-n", w.Prefix + "switch", "link"}, args...)...))
	}
	onSwitch("add", "br1", "up", "type", "bridge", "forward_delay", "0")
	onSwitch("add", "wall", "up", "master", "br1", "type", "veth", "peer", "name", "eth1", "netns", w.Namespace(firewallHost))
	w.IP(firewallHost, "addr", "add", innerSide+"/24", "dev", "eth1")
	w.IP(firewallHost, "link", "set", "eth1", "up")
	must(w.Enter(firewallHost, func() error { return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0) }))
	for _, host := range []int{0, 1, clientsHost} {
		w.IP(host, "route", "add", inside+".0/24", "via", outerSide)
	}
	for i, m := range d.Inner {
		host := len(d.Members) + i
		m.IP = inside + "." + harness.Itoa(i+1)
		onSwitch("set", "port"+harness.Itoa(host), "master", "br1")
		w.IP(host, "-4", "addr", "flush", "dev", "eth0")
		w.IP(host, "addr", "add", m.IP+"/24", "dev", "eth0")
		w.IP(host, "route", "add", "default", "via", innerSide)
		must(w.Enter(host, func() error { d.Offices[m] = perimeter.NewOffice(t, m); return nil }))
	}
	return d, w
}

// iptables runs that program with the words of a rule.
func (w *firewall) iptables(rule string) (string, error) {
	argv := append([]string{"netns", "exec", w.Namespace(firewallHost), "iptables", "-w"}, strings.Fields(rule)...)
	out, err := exec.Command("ip", argv...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("iptables %s: %w: %s", rule, err, bytes.TrimSpace(out))
	}
	return string(out), nil
}

func (w *firewall) rules(rules ...string) {
	w.T.Helper()
	for _, rule := range rules {
		if _, err := w.iptables(rule); err != nil {
			w.T.Fatal(err)
		}
	}
}

// shut lets connections from inside to one port pass, and drops all else.
func (w *firewall) shut(port int) {
	w.T.Helper()
	w.era = 1
	w.rules("-P FORWARD DROP", "-t mangle -A FORWARD -p tcp --syn -j CONNMARK --set-mark 1",
		"-A FORWARD -m conntrack --ctstate ESTABLISHED -j ACCEPT", "-A FORWARD -i eth1 -p tcp --syn --dport "+harness.Itoa(port)+" -j ACCEPT")
}

// forget drops the packets of all present connections from now on, and tells nobody.
func (w *firewall) forget() {
	w.T.Helper()
	w.era++
	w.rules("-t mangle -R FORWARD 1 -p tcp --syn -j CONNMARK --set-mark "+harness.Itoa(w.era), "-I FORWARD -m connmark --mark "+harness.Itoa(w.era-1)+" -j DROP")
}

// dropped is the number of packets that it has dropped since it last forgot.
func (w *firewall) dropped() int64 {
	w.T.Helper()
	out, err := w.iptables("-nvxL FORWARD 1")
	if err != nil {
		w.T.Fatal(err)
	}
	return harness.Atoi(w.T, strings.Fields(out)[0])
}

// leadsIn reports whether a host outside can connect to an address inside.
func (w *firewall) leadsIn(host int, addr string, within time.Duration) bool {
	return w.Enter(host, func() error {
		c, err := net.DialTimeout("tcp4", addr, within)
		if err == nil {
			c.Close()
		}
		return err
	}) == nil
}

// Two outer and two inner gateways, each on a host of its own, with a firewall between them that lets nothing in.
func TestReverseThroughFirewall(t *testing.T) {
	t.Parallel()
	d, w := newFirewalled(t)
	for _, shut := range []bool{false, true} {
		within := harness.Patience
		if shut {
			w.shut(d.Meet)
			within = 300 * time.Millisecond
		}
		for i, m := range d.Inner {
			for _, host := range []int{i, clientsHost} {
				if w.leadsIn(host, d.Offices[m].Chat.Addr, within) == shut {
					t.Fatalf("the way from host %d to the office of %s does not depend on the firewall (shut: %v)", host, m.Name, shut)
				}
			}
		}
	}

	store, authority := harness.MakeCertificate(t, "edge.example.com")
	by := perimeter.ByKzReverse("wss://edge.example.com:{meet}/tunnel").With("kz:reverse.key", harness.ClusterKey(t))
	d.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	d.UpCluster(by.With("tcp.bind", "{ip}:{meet}").BalancedFront() + d.PemStores(store))
	d.UpInner(by, d.PemStores("", authority))
	whole := func() {
		t.Helper()
		d.AllJoined()
		d.HandsOut(d.Members...)
	}
	whole()

	u, p := d.Regulars(4, d.Members...), perimeter.NewPassersBy(t, perimeter.Trickle, d.CallBalancer)
	for range 2 {
		w.forget()
		u.GoOn("the firewall has forgotten all connections")
		if w.dropped() == 0 {
			t.Fatal("the firewall has dropped no packet of a tunnel")
		}
	}
	p.EndSoon("the firewall forgets")
	u.End()

	for _, victim := range d.Gateways() {
		if i := slices.Index(d.Members, victim); i >= 0 {
			u = d.Regulars(2, d.Members[1-i])
		} else {
			_, u = d.Divided(d.Members[0], victim)
		}
		victim.Kill()
		perimeter.NewPassersBy(t, perimeter.Trickle, d.CallBalancer).EndSoon("without " + victim.Name)
		u.GoOn("without " + victim.Name)
		u.End()
		d.UpAgain(victim)
		whole()
	}

	// An outer member that lives and has no tunnel is handed out by no balancer. Clients that come to its address and follow
	// no redirect are served all the same.
	reached, barred := d.Members[0], d.Members[1]
	bar := " FORWARD -d " + barred.IP + " -j DROP"
	w.rules("-I" + bar)
	d.HandsOut(reached)
	if c, err := d.Call(barred.Addr(), d.URI()); err != nil {
		t.Errorf("an ordinary client at %s, which has no tunnel: %v", barred.Name, err)
	} else {
		c.Close()
	}
	w.rules("-D" + bar)
	whole()
}
