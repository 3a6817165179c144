//go:build linux

package harness

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// A DNSMode is how a name server behaves.
type DNSMode int

// The modes.
const (
	DNSWorks     DNSMode = iota
	DNSSlow              // responds after dnsDelay
	DNSSilent            // never responds
	DNSFails             // responds with SERVFAIL
	DNSForgetful         // responds that no name exists
)

// dnsDelay is below the shortest timeout that resolv.conf can have.
const dnsDelay = 700 * time.Millisecond

// A Zone is the content of a test's name servers.
type Zone struct {
	mu      sync.Mutex
	addrs   map[string][]netip.Addr
	modes   map[int]DNSMode // by server
	failing map[string]bool // names that get SERVFAIL
	queries map[string]int  // for IPv4 addresses, by name
}

// NewZone returns a zone without names.
func NewZone() *Zone {
	return &Zone{addrs: make(map[string][]netip.Addr), modes: make(map[int]DNSMode), failing: make(map[string]bool), queries: make(map[string]int)}
}

// Set replaces the addresses of a name.
func (z *Zone) Set(name string, ips ...string) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.addrs[name] = nil
	for _, ip := range ips {
		z.addrs[name] = append(z.addrs[name], netip.MustParseAddr(ip))
	}
}

// Fail has all servers respond to queries for one name with SERVFAIL.
func (z *Zone) Fail(name string) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.failing[name] = true
}

// SetModes sets the mode of each server, in order.
func (z *Zone) SetModes(modes ...DNSMode) {
	z.mu.Lock()
	defer z.mu.Unlock()
	for i, mode := range modes {
		z.modes[i] = mode
	}
}

// Queries returns how often the servers were asked for a name.
func (z *Zone) Queries(name string) int {
	z.mu.Lock()
	defer z.mu.Unlock()
	return z.queries[name]
}

// Serve runs a name server on c until the test ends.
func (z *Zone) Serve(t *testing.T, server int, c net.PacketConn) {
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
			mode := z.answer(server, &m)
			response, err := m.Pack()
			switch {
			case err != nil || mode == DNSSilent:
			case mode == DNSSlow:
				time.AfterFunc(dnsDelay, func() { c.WriteTo(response, from) })
			default:
				c.WriteTo(response, from)
			}
		}
	}()
}

// answer turns a query into its response.
func (z *Zone) answer(server int, m *dnsmessage.Message) DNSMode {
	z.mu.Lock()
	defer z.mu.Unlock()
	q, mode := m.Questions[0], z.modes[server]
	name := strings.TrimSuffix(q.Name.String(), ".")
	if q.Type == dnsmessage.TypeA {
		z.queries[name]++
	}
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	switch {
	case mode == DNSFails || z.failing[name]:
		m.RCode = dnsmessage.RCodeServerFailure
	case mode == DNSForgetful || z.addrs[name] == nil:
		m.RCode = dnsmessage.RCodeNameError
	default:
		header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 1}
		for _, a := range z.addrs[name] {
			if q.Type == dnsmessage.TypeA && a.Is4() {
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: a.As4()}})
			} else if q.Type == dnsmessage.TypeAAAA && a.Is6() {
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AAAAResource{AAAA: a.As16()}})
			}
		}
	}
	return mode
}

// CanHaveDNS reports whether a process can be given a resolv.conf of its own.
var CanHaveDNS = sync.OnceValue(func() bool {
	return exec.Command("unshare", "-m", "mount", "--bind", os.DevNull, "/etc/resolv.conf").Run() == nil
})

// UseDNS starts two name servers, and has the members that start later use only these, with the given options of
// resolv.conf. It skips the test where that cannot be done.
func (f *Fleet) UseDNS(options string) *Zone {
	f.T.Helper()
	if !CanHaveDNS() {
		f.T.Skip(`a name server of the test's own needs root, unshare and mount: sudo env "PATH=$PATH" make slow`)
	}
	z, text := NewZone(), "search .\noptions "+options+"\n"
	for i, ip := range []string{f.Network + ".253", f.Network + ".254"} {
		c, err := net.ListenPacket("udp4", ip+":53")
		if err != nil {
			f.T.Skipf("a name server of the test's own needs port 53: %v", err)
		}
		z.Serve(f.T, i, c)
		text += "nameserver " + ip + "\n"
	}
	file := filepath.Join(f.Dir, "resolv.conf")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		f.T.Fatal(err)
	}
	f.Spec.Shell += fmt.Sprintf(`set -- -m sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' %q "$0" "$@"; exec unshare "$@";`, file)
	return z
}
