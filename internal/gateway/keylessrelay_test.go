package gateway

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// Members on loopback relay from 127.0.0.1, so a list with that address admits every relay.
const (
	relayInsider  = "127.0.0.1"
	relayOutsider = "127.0.0.9"
)

// withClientRule adds an accept option to the echo service, and makes the balancer relay about half of its clients.
func withClientRule(services, rule string) string {
	return strings.Replace(spread(services), "<type>echo</type>", "<type>echo</type><accept-options>"+rule+"</accept-options>", 1)
}

// upgradeFrom sends a handshake from an address to the first member's balancer.
func (p *pair) upgradeFrom(from string) int {
	p.t.Helper()
	return upgradeOn(p.t, dialFrom(p.t, from, hostPort(p.ips[0], p.port)), p.front, upgradeHeaders)
}

func upgradeOn(t *testing.T, c net.Conn, host string, lines []string) int {
	t.Helper()
	fmt.Fprintf(c, "GET /echo HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", host, strings.Join(lines, "\r\n"))
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode
}

func TestKeylessRelayObeysNetworkLists(t *testing.T) {
	t.Parallel()
	allow, deny := "<kz:client.allow>"+relayInsider+"</kz:client.allow>", "<kz:client.deny>"+relayOutsider+"</kz:client.deny>"
	for i, c := range []struct {
		name          string
		entry, target string // the rules of the two members
	}{
		{"allow", allow, allow},
		{"deny", deny, deny},
		{"only the entry member has the rule", allow, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ips := [2]string{fmt.Sprintf("127.0.67.%d", 2*i+1), fmt.Sprintf("127.0.67.%d", 2*i+2)}
			p := newPairOf(t, ips, func(i int, services string) string { return withClientRule(services, []string{c.entry, c.target}[i]) })
			p.connectUntilEachServes(2, func() { p.upgradeFrom(relayInsider) })
			for range 30 {
				if status := p.upgradeFrom(relayOutsider); status != http.StatusForbidden {
					t.Fatalf("an outsider gets %d, want 403", status)
				}
			}
		})
	}
}

// The entry member cannot apply a rule that its own file lacks.
func TestKeylessRelayObeysNetworkListsOfTheServingMember(t *testing.T) {
	t.Parallel()
	p := newPairOf(t, [2]string{"127.0.67.9", "127.0.67.10"}, func(i int, services string) string {
		return withClientRule(services, []string{"", "<kz:client.allow>" + relayInsider + "</kz:client.allow>"}[i])
	})
	p.connectUntilEachServes(2, func() { p.upgradeFrom(relayInsider) })
	served := p.gs[1].services.served()
	eventually(t, "an outsider is relayed, and refused", func() bool { return p.upgradeFrom(relayOutsider) == http.StatusForbidden })
	if n := p.gs[1].services.served() - served; n > 0 {
		t.Errorf("the member with the rule serves %d outsiders", n)
	}

	c := dialFrom(t, relayOutsider, hostPort(p.ips[1], p.port))
	lines := with(upgradeHeaders, front.RelayedClient+": none", "X-Forwarded-For: "+relayInsider)
	if status := upgradeOn(t, c, hostPort(p.ips[1], p.port), lines); status != http.StatusForbidden {
		t.Errorf("an outsider that claims to relay an insider gets %d, want 403", status)
	}
}

func TestReloadClosesDeniedClientsOfKeylessRelay(t *testing.T) {
	t.Parallel()
	p := &pair{t: t, ips: [2]string{"127.0.67.11", "127.0.67.12"}, port: freeport.New(t)}
	p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
	gossip := freeport.New(t)
	config := func(ip, rule string) string {
		return clusterOf(ip, gossip, "", hostPort(p.ips[0], gossip)) + withClientRule(balanced(ip, p.port, "echo"), rule)
	}
	entry := startReloading(t, config(p.ips[0], ""))
	p.gs = [2]*Gateway{entry.Gateway, start(t, config(p.ips[1], ""))}
	p.eventuallyOffers(0, 0, 1)
	outsiders := 0
	p.connectUntilEachServes(2, func() { p.upgradeFrom(relayInsider) })
	p.connectUntilEachServes(2, func() {
		if status := p.upgradeFrom(relayOutsider); status == http.StatusSwitchingProtocols {
			outsiders++
		}
	})

	entry.reload(config(p.ips[0], "<kz:client.deny>"+relayOutsider+"</kz:client.deny>"))
	if closed := entry.last.Closed["address not allowed any more"]; closed != outsiders {
		t.Errorf("the reload closes %d clients, want the %d outsiders", closed, outsiders)
	}
}
