//go:build linux

package reverse

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// proxyProperties name an HTTP proxy as users of Java do.
func proxyProperties(addr string, more ...string) []string {
	host, port, _ := net.SplitHostPort(addr)
	return append([]string{"-Dhttp.proxyHost=" + host, "-Dhttp.proxyPort=" + port}, more...)
}

// The way out leads through an HTTP proxy, which alone knows the host of the meeting place. It tries one address of
// that host after the other, and both outer gateways get tunnels.
func TestReverseThroughProxy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		login    string // in kz:reverse.proxy; empty: the proxy is named by properties
		more     []string
		open, no bool // the proxy wants no login; the gateway must not get out
	}{
		"properties":              {open: true},
		"properties with a login": {more: []string{"-Dhttp.proxyUser=joe", "-Dhttp.proxyPassword=secret"}},
		"option with a login":     {login: "joe:secret@"},
		"wrong password":          {login: "joe:guessed@", no: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 2, 1)
			inner, office := d.Inner[0], &harness.OfficeProxy{F: d.Fleet}
			var asked atomic.Int64
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if asked.Add(1); r.Host != d.Authority() {
					t.Errorf("%s %s, want the host of the meeting place", r.Method, r.Host)
					return
				}
				if c.open {
					r.Header.Set("Proxy-Authorization", "Basic "+harness.Base64Of([]byte("joe:secret")))
				}
				office.ServeHTTP(w, r)
			}))
			t.Cleanup(proxy.Close)
			at := proxy.Listener.Addr().String()

			const place = "ws://{balancer}/tunnel"
			by, args := perimeter.BySocks("socks://{balancer}", place), proxyProperties(at, c.more...)
			for _, m := range d.Members {
				d.Up(m, by.With("tcp.bind", "{ip}:{port}").ShopFront())
			}
			if c.login != "" {
				by, args = perimeter.ByKzReverse(place).With("kz:reverse.proxy", "http://"+c.login+at), nil
			}
			d.Up(inner, by.BackRooms(d.Offices[inner]), args...)
			if c.no {
				inner.WaitFor("meeting place not reached", 0, harness.Patience)
				inner.WaitFor("407", 0, harness.Patience)
			} else {
				d.AllJoined()
				d.Regulars(2, d.Members...).End()
			}
			if text := inner.Text(0); asked.Load() == 0 || strings.Contains(text, ":secret") || strings.Contains(text, "guessed") {
				t.Errorf("the proxy was asked %d times, or the log has its password", asked.Load())
			}
		})
	}
}

const tinyproxyConfig = `Listen %[1]s
Port %[2]d
Bind %[1]s
Timeout 600
LogLevel Connect
ConnectPort %[3]d
BasicAuth joe secret
`

// The same with tinyproxy, and TLS through it.
//
//ci:must-run // inner gateways get out through a proxy of others
func TestWithTinyproxy(t *testing.T) {
	t.Parallel()
	program := harness.Installed(t, "tinyproxy", "tinyproxy-bin")
	d := perimeter.NewDMZ(t, 1, 2)
	outer, ip := d.Members[0], d.Network+".240"
	at := fmt.Sprintf("%s:%d", ip, d.Port)
	file := d.File("tinyproxy.conf", fmt.Sprintf(tinyproxyConfig, ip, d.Port, d.Meet))
	proxy := harness.Start(t, d.Dir, "tinyproxy", nil, program, "-d", "-c", file)
	harness.Eventually(t, harness.Patience, func() bool { return harness.Reachable(at) }, "tinyproxy does not listen")
	store, authority := harness.MakeCertificate(t, outer.IP)
	by, trust := perimeter.ByKzReverse("wss://"+d.MeetAddr(outer)+"/tunnel"), d.PemStores("", authority)
	d.Up(outer, by.ShopFront()+d.PemStores(store))
	through := func(m *harness.Member, by perimeter.Crossing, args ...string) {
		t.Helper()
		from := proxy.Mark()
		d.Up(m, by.BackRooms(d.Offices[m])+trust, args...)
		proxy.WaitFor("CONNECT "+d.MeetAddr(outer), from, harness.Patience)
		d.Joined(outer, m)
	}
	// Java passes over its proxy for loopback addresses, unless it is told which hosts to pass it over for.
	through(d.Inner[0], by, proxyProperties(at, "-Dhttp.proxyUser=joe", "-Dhttp.proxyPassword=secret", "-Dhttp.nonProxyHosts=nobody.invalid")...)
	d.Inner[0].Terminate()
	through(d.Inner[1], by.With("kz:reverse.proxy", "http://joe:secret@"+at))
	d.Regulars(4, outer).End()
}

// bothGetTunnels has two outer gateways behind a load balancer, whose address is all that the inner one knows. Each gets
// tunnels, also after its restart. Members of a cluster have the options of KAAZING Gateway, with which an inner gateway
// takes no other way to them.
func bothGetTunnels(t *testing.T, balancer func(d *perimeter.DMZ, least bool, to []string) (addr string)) {
	for name, c := range map[string]struct{ least, cluster bool }{
		"round robin":                  {false, false},
		"round robin, a cluster":       {false, true},
		"least connections":            {true, false},
		"least connections, a cluster": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 2, 1)
			at := balancer(d, c.least, []string{d.MeetAddr(d.Members[0]), d.MeetAddr(d.Members[1])})
			by := perimeter.ByKzReverse("ws://" + at + "/tunnel")
			if c.cluster {
				by = perimeter.BySocks("socks://"+at, "ws://"+at+"/tunnel")
				d.UpCluster(perimeter.LoopsOf(2) + by.With("tcp.bind", "{ip}:{meet}").BalancedFront())
				by = by.With("socks.retry.maximum.interval", "1 second")
			} else {
				for _, m := range d.Members {
					d.Up(m, perimeter.LoopsOf(2)+by.With("tcp.bind", "{ip}:{meet}").ShopFront())
				}
			}
			d.UpInner(by, "")
			d.AllJoined()

			u := d.Regulars(2, d.Members[0])
			d.Members[1].Kill()
			d.UpAgain(d.Members[1])
			d.AllJoined()
			u.GoOn("after a restart of the other outer gateway")
			u.End()
			if c.cluster {
				d.HandsOut(d.Members...)
			}
		})
	}
}

func TestReverseBehindLoadBalancer(t *testing.T) {
	t.Parallel()
	bothGetTunnels(t, func(d *perimeter.DMZ, least bool, to []string) string {
		return d.Middlebox(perimeter.MiddleboxSpec{To: to, Least: least}).Addr
	})
}

const haproxyOfTunnels = `defaults
	mode tcp
	timeout connect 5s
	timeout client 1m
	timeout server 1m
	option redispatch 1
listen tunnels
	bind %[2]s
	balance %[4]s
	%[3]s
`

//ci:must-run
func TestWithHAProxyBeforeMeetingPlaces(t *testing.T) {
	t.Parallel()
	program := harness.Installed(t, "haproxy", "haproxy")
	bothGetTunnels(t, func(d *perimeter.DMZ, least bool, to []string) string {
		policy := map[bool]string{false: "roundrobin", true: "leastconn"}[least]
		p := &perimeter.PeerDrill{T: d.T, Dir: d.Dir, Front: fmt.Sprintf("%s.250:%d", d.Network, d.Meet), Backs: to}
		p.Start(perimeter.Peer{Name: "HAProxy", Argv: func(*perimeter.PeerDrill) []string {
			return []string{program, "-db", "-f", p.Write(haproxyOfTunnels, "server %[1]s %[1]s\n", policy)}
		}})
		return p.Front
	})
}
