//go:build linux

package cluster

import (
	"crypto/rand"
	"encoding/base64"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/kzfast/kzfast/e2e/harness"
)

// serveDNS answers queries for one name with addrs, at port 53 of host i.
func serveDNS(t *testing.T, lab *harness.Lab, i int, name string, addrs []netip.Addr) {
	var c net.PacketConn
	if err := lab.Enter(i, func() (err error) {
		c, err = net.ListenPacket("udp4", ":53")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	go func() {
		for packet := make([]byte, 1500); ; {
			n, from, err := c.ReadFrom(packet)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
				continue
			}
			m.Response, m.Authoritative, m.Additionals = true, true, nil
			switch q := m.Questions[0]; {
			case q.Name.String() != name+".":
				m.RCode = dnsmessage.RCodeNameError
			case q.Type == dnsmessage.TypeA:
				for _, a := range addrs {
					m.Answers = append(m.Answers, dnsmessage.Resource{
						Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 1}, Body: &dnsmessage.AResource{A: a.As4()}})
				}
			}
			if response, err := m.Pack(); err == nil {
				c.WriteTo(response, from)
			}
		}
	}()
}

// Three members with the same variables, and with no flag, file or home directory, find one another. The fourth host runs the DNS
// server and the clients.
func TestClusterFormsFromTheEnvironmentByOneDNSName(t *testing.T) {
	t.Parallel()
	const name, members = "members.example.test", 3
	lab, dir, kzfast := harness.NewLab(t, members+1), harness.TestFolder(t), harness.Kzfast(t)
	var addrs []netip.Addr
	for i := range members {
		addrs = append(addrs, netip.MustParseAddr(lab.Network+"."+harness.Itoa(i+1)))
	}
	serveDNS(t, lab, members, name, addrs)
	resolver := filepath.Join(dir, "resolv.conf")
	if err := os.WriteFile(resolver, []byte("nameserver "+lab.Network+"."+harness.Itoa(members+1)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	secret := make([]byte, 32)
	rand.Read(secret)
	key := base64.StdEncoding.EncodeToString(secret)

	var hosts [][]string // the command line that runs kzfast on each
	for i := range members + 1 {
		sockets, err := os.MkdirTemp("", "kz") // the test's folder may be too long for a socket
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(sockets) })
		hosts = append(hosts, []string{
			"ip", "netns", "exec", lab.Namespace(i), "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, resolver,
			"env", "-i", "XDG_RUNTIME_DIR=" + sockets,
			"KZFAST_BEHIND=echo", "KZFAST_FRONT=:8080", "KZFAST_HOSTS=" + name, "KZFAST_CLUSTER_KEY=" + key, kzfast,
		})
	}
	says := func(host int, want string, args ...string) {
		t.Helper()
		var out []byte
		argv := slices.Concat(hosts[host], args)
		if !harness.Holds(harness.Patience, func() bool {
			out, _ = exec.Command(argv[0], argv[1:]...).CombinedOutput()
			return strings.Contains(string(out), want)
		}) || strings.Contains(string(out), key) {
			t.Fatalf("host %d: kzfast %s: want %q and no key, got:\n%s", host, strings.Join(args, " "), want, out)
		}
	}

	var gateways []*harness.Process
	for i := range members {
		gateways = append(gateways, harness.Start(t, dir, "member"+harness.Itoa(i), nil, slices.Concat(hosts[i], []string{"run", "--verbose"})...))
	}
	for i, p := range gateways {
		p.WaitFor(harness.Started, 0, harness.Patience)
		says(i, "Members: 3", "members")
		says(members, "1 of 1 came back", "client", "-n", "1", "ws://"+addrs[i].String()+":8080/")
	}
	says(0, name, "config")
	says(0, "reloaded", "reload", "--member", "all") // which members allow only with a key
	says(1, "Members: 3", "members")
	for _, p := range gateways {
		if log := p.Text(0); strings.Contains(log, key) || strings.Contains(log, "no key") {
			t.Errorf("%s shows its key, or has none:\n%s", p.Name, log)
		}
	}
}
