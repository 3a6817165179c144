package gateway

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	trustLoopback  = "<kz:trusted.proxies>127.0.0.0/8</kz:trusted.proxies>"
	ignoredHostLog = "forwarded host ignored"
)

// hostForwarders are the kinds of service that tell a backend of the client's host.
var hostForwarders = map[string]struct{ scheme, elements string }{
	"http.proxy": {"http", "<type>http.proxy</type><connect-options><kz:connect.host>public</kz:connect.host></connect-options>"},
	"http.proxy that injects": {"http", "<type>http.proxy</type><properties><use-forwarded>inject</use-forwarded></properties>" +
		"<connect-options><kz:connect.host>public</kz:connect.host></connect-options>"},
	"proxy": {"ws", "<type>proxy</type><connect-options><kz:connect.request>client</kz:connect.request><kz:connect.host>public</kz:connect.host></connect-options>"},
}

// claimHost returns a handshake with host in every header that can forward one.
func claimHost(host string) []string {
	return with(upgradeHeaders, "X-Forwarded-For: 192.0.2.1", "X-Forwarded-Host: "+host, "X_Forwarded_Host: "+host, `Forwarded: for=192.0.2.1;host="`+host+`"`)
}

// checkHostAtBackend checks that the backend has got host in Host if it counts, and nowhere if it does not.
func checkHostAtBackend(t *testing.T, r *http.Request, host string, counts bool) {
	t.Helper()
	if counts && r.Host != host || !counts && strings.Contains(fmt.Sprint(r.Host, r.Header), host) {
		t.Errorf("%s counts: %v; the backend got Host %s and %v", host, counts, r.Host, r.Header)
	}
}

func TestForwardedHostCountsOnlyIfTheServiceAcceptsIt(t *testing.T) {
	for kind, service := range hostForwarders {
		for _, tt := range []struct {
			name, accepts, forwarded string
			counts                   bool
		}{
			{"forged", "app.test", "other.test", false},
			{"with another port", "app.test", "app.test:8443", true},
			{"from a load balancer that rewrites Host", "app.test public.test", "public.test", true},
			{"at an accept on all addresses", "0.0.0.0", "other.test", true},
		} {
			t.Run(kind+"/"+tt.name, func(t *testing.T) {
				at, back, j := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1"), new(judge)
				serve(t, back, j)
				var accepts string
				for host := range strings.FieldsSeq(tt.accepts) {
					accepts += "<accept>" + service.scheme + "://" + host + "/app/</accept>"
				}
				log := new(testkit.Log)
				startWith(t, log, "<service><name>app</name>"+accepts+"<connect>"+service.scheme+"://"+back+"/</connect>"+service.elements+
					"<accept-options><tcp.bind>"+at+"</tcp.bind>"+trustLoopback+"</accept-options></service>")
				for range 3 {
					if r := get(t, at, "/app/", "app.test", claimHost(tt.forwarded)...); r.StatusCode != 101 {
						t.Fatal(r.Status)
					}
					checkHostAtBackend(t, j.last(), tt.forwarded, tt.counts)
				}
				if n := strings.Count(log.String(), ignoredHostLog); tt.counts && n != 0 || !tt.counts && n != 1 {
					t.Errorf("logged %d times:\n%s", n, log)
				}
			})
		}
	}
}

func TestForwardedHostOfAnUntrustedPeer(t *testing.T) {
	const others = "<accept-options><kz:trusted.proxies>192.0.2.0/24</kz:trusted.proxies></accept-options>"
	for _, tt := range []struct {
		kind, options string
		passes        bool
	}{
		{"http.proxy", "", true}, // the gateway may be behind a proxy that it has not been told of
		{"http.proxy", others, false},
		{"http.proxy that injects", "", false},
		{"proxy", "", false},
	} {
		at, back, j, service := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1"), new(judge), hostForwarders[tt.kind]
		serve(t, back, j)
		log := new(testkit.Log)
		startWith(t, log, "<service><name>app</name><accept>"+service.scheme+"://"+at+"/</accept><connect>"+service.scheme+"://"+back+"/</connect>"+
			service.elements+tt.options+"</service>")
		get(t, at, "/", at, claimHost("other.test")...)
		if r := j.last(); r.Host != at || strings.Contains(fmt.Sprint(r.Header), "other.test") != tt.passes || strings.Contains(log.String(), ignoredHostLog) {
			t.Errorf("%s %s: the backend got Host %s and %v; the log:\n%s", tt.kind, tt.options, r.Host, r.Header, log)
		}
	}
}

// The balancer serves one client itself and relays the next. Only the load balancer's side trusts a proxy, so the other member
// believes the host by the voucher alone.
func TestForwardedHostThroughABalancer(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.63.40", "127.0.63.41"}
	freeport.NeedLoopback(t, ips[0])
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
	back, j := freeport.At(t, "127.0.0.1"), new(judge)
	serve(t, back, j)
	key, gossip := testkit.Must(conf.MakeKeyFile(filepath.Join(t.TempDir(), "cluster.key"))), freeport.New(t)
	for i, trust := range []string{trustLoopback, ""} {
		at := hostPort(ips[i], p.port)
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ips[i], gossip, key, hostPort(ips[0], gossip))+
			"<service><name>balancer</name><accept>ws://"+p.front+"/echo</accept><accept>ws://public.test/echo</accept><type>balancer</type>"+
			"<properties><kz:balancer.policy>round-robin</kz:balancer.policy><kz:balancer.affinity>none</kz:balancer.affinity><kz:balancer.mode>relay</kz:balancer.mode></properties>"+
			"<accept-options><tcp.bind>"+at+"</tcp.bind>"+trust+"</accept-options></service>"+
			"<service><name>app</name><accept>ws://"+at+"/echo</accept><connect>ws://"+back+"/</connect><balance>ws://"+p.front+"/echo</balance>"+
			"<balance>ws://public.test/echo</balance>"+hostForwarders["proxy"].elements+"<accept-options>"+trust+"</accept-options></service>")
	}
	p.eventuallyOffers(0, 0, 1, 0, 1) // for each balancer URI
	for host, counts := range map[string]bool{"public.test": true, "other.test": false} {
		for range 2 {
			if r := get(t, hostPort(ips[0], p.port), "/echo", p.front, claimHost(host)...); r.StatusCode != 101 {
				t.Fatal(r.Status)
			}
			checkHostAtBackend(t, j.last(), host, counts)
		}
	}
}

func TestForwardedWithoutForLeavesTheClientToXForwardedFor(t *testing.T) {
	at := freeport.At(t, "127.0.0.1")
	start(t, "<service><name>echo</name><accept>ws://"+at+"/</accept><type>echo</type><accept-options>"+trustLoopback+
		"<kz:client.deny>192.0.2.0/24</kz:client.deny></accept-options></service>")
	for client, want := range map[string]int{"198.51.100.7": 101, "192.0.2.7": 403} {
		if r := get(t, at, "/", at, with(upgradeHeaders, "X-Forwarded-For: "+client, "Forwarded: proto=https;host=localhost")...); r.StatusCode != want {
			t.Errorf("%s: %s, want %d", client, r.Status, want)
		}
	}
}

func TestTrustedForwardedGivesTheSchemeAndTheHost(t *testing.T) {
	at, back, j := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1"), new(judge)
	serve(t, back, j)
	start(t, "<service><name>app</name><accept>http://app.test/</accept><connect>http://"+back+"/</connect>"+hostForwarders["http.proxy that injects"].elements+
		"<accept-options><tcp.bind>"+at+"</tcp.bind>"+trustLoopback+"</accept-options></service>")
	for _, tt := range []struct{ lines, want string }{
		{`Forwarded: for=192.0.2.1;proto=https;host="app.test:8443"`, "https://app.test:8443"},
		{"Forwarded: for=192.0.2.1;proto=https;host=other.test", "https://app.test"},
		{"Forwarded: for=192.0.2.1;proto=https, for=127.0.0.2;proto=http", "https://app.test"},
		{"Forwarded: for=192.0.2.2;proto=https, for=192.0.2.1", "http://app.test"},
		{"Forwarded: for=192.0.2.1;proto=https\nX-Forwarded-Proto: http", "http://app.test"},
		{"Forwarded: proto=https\nX-Forwarded-For: 192.0.2.1", "http://app.test"},
	} {
		if r := get(t, at, "/", "app.test", with(upgradeHeaders, strings.Split(tt.lines, "\n")...)...); r.StatusCode != 101 {
			t.Fatal(r.Status)
		}
		if h := j.last().Header; h.Get("X-Forwarded-Proto")+"://"+h.Get("X-Forwarded-Host") != tt.want {
			t.Errorf("%q: the backend got %v, want %s", tt.lines, h, tt.want)
		}
	}
}
