package gateway

import (
	"bufio"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The requests of one connection from a proxy are those of several clients. Each has its
// own share of failed logins, at every service type, and over HTTP/1.1 as over HTTP/2.
func TestLimitsOfForwardedClients(t *testing.T) {
	ip := freeport.Loopback("127.0.0.94")
	s := newStage(t)
	at := freeport.At(t, ip)
	realm := strings.Replace(s.realm("Basic", ""), "</authentication>", "<kz:failures.client>1</kz:failures.client></authentication>", 1)
	options := "<accept-options>" + trustingBalancer + "</accept-options>"
	start(t, realm+"<service><name>echo</name><accept>ws://"+at+"/echo</accept><type>echo</type>"+options+protected+"</service>"+
		"<service><name>pages</name><accept>http://"+at+"/</accept><type>directory</type><properties><directory>/</directory></properties>"+options+protected+"</service>")
	for path, lines := range map[string][]string{"/echo": upgradeHeaders, "/": nil} {
		ask := func(from string) func(client string) int {
			c := dialFrom(t, from, at)
			r := bufio.NewReader(c)
			return func(client string) int {
				fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: %s\r\nAuthorization: Basic %s\r\n%s\r\n", path, at, client, token("eve"), strings.Join(append(lines, ""), "\r\n"))
				a, err := http.ReadResponse(r, nil)
				if err != nil {
					t.Fatal(err)
				}
				body(t, a)
				return a.StatusCode
			}
		}
		network := map[string]string{"/echo": "198.51.100.", "/": "203.0.113."}[path]
		proxy, stranger := ask(balancerIP), ask(map[string]string{"/echo": "127.0.2.1", "/": "127.0.2.2"}[path])
		for i, want := range []int{401, 429} {
			if a, b := proxy(network+"1"), proxy(network+"2"); a != want || b != want {
				t.Errorf("%s: login %d of two clients: %d and %d, want %d", path, i+1, a, b, want)
			}
			if got := stranger(fmt.Sprint(network, 10+i)); got != want {
				t.Errorf("%s: login %d of a stranger who invents clients: %d, want %d", path, i+1, got, want)
			}
		}
	}
}

// Clients that another member relays have shares of their own as well: that of the member would
// be gone as soon as one of them guesses.
func TestLimitsOfRelayedClients(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.95.1", "127.0.95.2"}
	s := newStage(t)
	realm := strings.Replace(s.realm("Basic", ""), "</authentication>", "<kz:failures.client>1</kz:failures.client></authentication>", 1)
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	key, gossip := testkit.Must(conf.MakeKeyFile(filepath.Join(t.TempDir(), "cluster.key"))), freeport.New(t)
	for i, ip := range ips {
		services := balanced(ip, p.port, "echo")
		services = realm + strings.Replace(services, "<type>echo</type>", "<type>echo</type>"+protected, 1)
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, key, hostPort(ips[0], gossip))+services)
	}
	if err := p.gs[0].steering().StopService("echo"); err != nil {
		t.Fatal(err)
	}
	p.eventuallyOffers(0, 1)
	for _, from := range []string{"127.0.2.1", "127.0.2.2"} {
		for i, want := range []int{401, 429} {
			c := dialFrom(t, from, hostPort(ips[0], p.port))
			fmt.Fprintf(c, "GET /echo HTTP/1.1\r\nHost: balancer.example.com:%d\r\nAuthorization: Basic %s\r\n%s\r\n\r\n", p.port, token("eve"), strings.Join(upgradeHeaders, "\r\n"))
			a, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			if body(t, a); a.StatusCode != want {
				t.Errorf("login %d from %s: %s, want %d", i+1, from, a.Status, want)
			}
		}
	}
}
