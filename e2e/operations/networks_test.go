//go:build linux

package operations

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The configuration that the chart makes is right for pods that have addresses of IPv6 alone, and for those
// with both kinds: members join, and clients of each kind are served.
func TestWithHelmChartInIPv6(t *testing.T) {
	t.Parallel()
	text, err := helm(t, "template", "kzfast", chart, "--show-only", "templates/configmap.yaml", "--set", "gateway.reload\\.on-change=disabled")
	if err != nil {
		t.Fatal(text)
	}
	for name, podIP := range map[string]string{"IPv6 only": "fd77::%d", "both": "10.77.0.%d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, dir := harness.NewLab(t, 2), harness.TestFolder(t)
			config := chartConfig(t, text)
			run(t, dir, harness.Kzfast(t), "keys", "--make", "cluster.key")
			if err := os.WriteFile(filepath.Join(dir, "member.xml"), []byte(strings.ReplaceAll(config, "/etc/kzfast-key", dir)), 0o600); err != nil {
				t.Fatal(err)
			}
			var hosts []string
			for i := range 2 {
				l.IP(i, "addr", "add", fmt.Sprintf("fd77::%d/64", i+1), "dev", "eth0", "nodad")
				if name == "IPv6 only" {
					l.IP(i, "-4", "addr", "flush", "dev", "eth0")
				}
				hosts = append(hosts, fmt.Sprintf(podIP, i+1)+" kzfast-members")
			}
			file := harness.HostsFile(t, dir, hosts...)
			var members []*harness.Process
			for i := range 2 {
				argv := []string{"env", "POD_IP=" + fmt.Sprintf(podIP, i+1), harness.Kzfast(t), "-config", filepath.Join(dir, "member.xml"), "-D", fmt.Sprintf("hostname=pod%d", i)}
				members = append(members, harness.Start(t, dir, fmt.Sprintf("pod%d", i), nil, l.Command(i, file, argv...)...))
			}
			for _, m := range members {
				m.WaitFor(harness.Started, 0, harness.Patience)
				m.WaitFor("is now online  members=2", 0, harness.Patience)
			}
			at := []string{"[fd77::2]"}
			if name == "both" {
				at = append(at, "10.77.0.2")
			}
			for _, host := range at {
				c, err := harness.Open(l.Inside(0), host+":8080", "ws://localhost:8080/echo")
				if err != nil {
					t.Errorf("client at %s: %v", host, err)
					continue
				}
				c.Close()
				probe, err := l.Inside(0)(host + ":9001")
				if err != nil {
					t.Errorf("probe at %s: %v", host, err)
					continue
				}
				probe.Close()
			}
		})
	}
}

// chartConfig takes member.xml out of the object that has it.
func chartConfig(t *testing.T, object string) string {
	t.Helper()
	_, text, found := strings.Cut(object, "<gateway-config")
	text, _, end := strings.Cut(text, "</gateway-config>")
	if !found || !end {
		t.Fatal(object)
	}
	return "<gateway-config" + text + "</gateway-config>"
}

func run(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", program, args[0], err, out)
	}
}

const twoNetworks = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <cluster><name>two</name><accept>tcp://%s:5942</accept><connect>tcp://gw0:5942</connect><connect>tcp://gw1:5942</connect><kz:insecure>enabled</kz:insecure></cluster>
  <service><name>echo</name><accept>ws://0.0.0.0:8000/echo</accept><type>echo</type></service>
</gateway-config>`

// Hosts have a network of their own, to which their default route leads, beside the one that they share. Members
// who know each other by name are found in the latter: at once when the names are known, else as soon as they are.
//
//ci:slow
func TestMembersOnTwoNetworks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ accept, shared string }{
		"IPv4":        {"0.0.0.0", "10.77.0.%d"},
		"IPv6":        {"[::]", "fd77::%d"},
		"names later": {"0.0.0.0", "10.77.0.%d"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, dir := harness.NewLab(t, 2), harness.TestFolder(t)
			config := filepath.Join(dir, "member.xml")
			if err := os.WriteFile(config, fmt.Appendf(nil, twoNetworks, c.accept), 0o600); err != nil {
				t.Fatal(err)
			}
			var names []string
			for i := range 2 {
				l.IP(i, "addr", "add", fmt.Sprintf("fd77::%d/64", i+1), "dev", "eth0", "nodad")
				l.IP(i, "link", "add", "own0", "type", "veth", "peer", "name", "nobody")
				l.IP(i, "link", "set", "nobody", "up")
				l.IP(i, "addr", "add", fmt.Sprintf("192.168.5.%d/24", i+1), "dev", "own0")
				l.IP(i, "link", "set", "own0", "up")
				l.IP(i, "route", "add", "default", "dev", "own0")
				names = append(names, fmt.Sprintf(c.shared+" gw%d", i+1, i))
			}
			file := harness.HostsFile(t, dir, names...)
			if name == "names later" {
				harness.HostsFile(t, dir)
			}
			var members []*harness.Process
			for i := range 2 {
				members = append(members, harness.Start(t, dir, fmt.Sprintf("gw%d", i), nil, l.Command(i, file, harness.Kzfast(t), "-config", config)...))
				members[i].WaitFor(harness.Started, 0, harness.Patience)
			}
			harness.HostsFile(t, dir, names...)
			for i, m := range members {
				at := fmt.Sprintf(c.shared, 2-i)
				if strings.Contains(at, ":") {
					at = "[" + at + "]"
				}
				m.WaitFor("Member ["+at+":5942]\n", 0, 2*harness.Patience)
			}
		})
	}
}

const sixOnly = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <cluster><name>six</name><accept>tcp://${IP}:5942</accept><connect>tcp://[fd77::1]:5942</connect><kz:insecure>enabled</kz:insecure></cluster>
  <service><name>balancer</name><accept>ws://gw.example.com:8000/echo</accept><type>balancer</type><accept-options><ws.bind>8000</ws.bind></accept-options></service>
  <service><name>echo</name><accept>ws://${IP}:8000/echo</accept><balance>ws://gw.example.com:8000/echo</balance><type>echo</type><accept-options><ws.bind>8000</ws.bind></accept-options></service>
</gateway-config>`

// Members that have no IPv4 at all send clients to one another.
func TestBalancerInIPv6(t *testing.T) {
	t.Parallel()
	l, dir := harness.NewLab(t, 2), harness.TestFolder(t)
	config := filepath.Join(dir, "member.xml")
	if err := os.WriteFile(config, []byte(sixOnly), 0o600); err != nil {
		t.Fatal(err)
	}
	hosts := harness.HostsFile(t, dir, "fd77::1 gw.example.com", "fd77::2 gw.example.com")
	var members []*harness.Process
	for i := range 2 {
		l.IP(i, "-4", "addr", "flush", "dev", "eth0")
		l.IP(i, "addr", "add", fmt.Sprintf("fd77::%d/64", i+1), "dev", "eth0", "nodad")
		members = append(members, harness.Start(t, dir, fmt.Sprintf("gw%d", i), nil, l.Command(i, hosts, "env", fmt.Sprintf("IP=fd77::%d", i+1), harness.Kzfast(t), "-config", config)...))
	}
	for _, m := range members {
		m.WaitFor("ws://[fd77::1]:8000/echo, ws://[fd77::2]:8000/echo", 0, harness.Patience)
	}
	sent := make(map[string]bool)
	harness.Eventually(t, harness.Patience, func() bool {
		answer, err := harness.Ask(l.Inside(0), "[fd77::1]:8000", "ws://gw.example.com:8000/echo")
		if err != nil {
			t.Fatal(err)
		}
		sent[answer.Location()] = true
		return len(sent) == 2
	}, "clients are not sent to both members")
	for to := range sent {
		c, err := harness.Open(l.Inside(0), strings.TrimSuffix(strings.TrimPrefix(to, "http://"), "/echo"), to)
		if err != nil {
			t.Errorf("%s: %v", to, err)
			continue
		}
		c.Close()
	}
}

// Where the host allows it, a gateway begins before one of its addresses is there, and serves clients at it from the
// moment that it is.
func TestAddressThatComesLater(t *testing.T) {
	t.Parallel()
	l, dir := harness.NewLab(t, 1), harness.TestFolder(t)
	if err := l.Enter(0, func() error { return os.WriteFile("/proc/sys/net/ipv4/ip_nonlocal_bind", []byte("1"), 0) }); err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, "member.xml")
	text := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
	  <service><name>here</name><accept>ws://10.77.0.1:8000/echo</accept><type>echo</type></service>
	  <service><name>later</name><accept>ws://10.77.0.9:8000/echo</accept><type>echo</type></service></gateway-config>`
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m := harness.Start(t, dir, "gw", nil, l.Command(0, harness.HostsFile(t, dir), harness.Kzfast(t), "-config", config)...)
	m.WaitFor(harness.Started, 0, harness.Patience)
	l.IP(0, "addr", "add", "10.77.0.9/24", "dev", "eth0")
	for _, at := range []string{"10.77.0.1:8000", "10.77.0.9:8000"} {
		c, err := harness.Open(l.Inside(0), at, "ws://"+at+"/echo")
		if err != nil {
			t.Fatalf("%s: %v", at, err)
		}
		c.Close()
	}
}
