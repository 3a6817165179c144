//go:build linux

package browser

import (
	"cmp"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// askBackends defines the ways in which a page asks which backend it has, and counts the backends of four attempts.
const askBackends = `
const request = (url) => async () => (await fetch(url, { credentials: 'include' })).text();
const socket = (url) => () => new Promise((resolve, reject) => {
	Object.assign(new WebSocket(url), { onmessage: (e) => resolve(e.data), onerror: reject });
});
const count = async (...ways) => {
	const backends = new Set();
	for (let i = 0; i < 4; i++) backends.add(await ways[i % ways.length]());
	return backends.size;
};
`

// startNamedBackend starts a server that tells requests and WebSockets its address, and returns that.
func startNamedBackend(t *testing.T, ip string) string {
	l, err := net.Listen("tcp4", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" {
			w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
			w.Header().Set("Access-Control-Allow-Credentials", "true")
			w.Header().Set("Cache-Control", "no-store")
			io.WriteString(w, ip)
		} else if c, _, _, err := ws.UpgradeHTTP(r, w); err == nil {
			defer c.Close()
			wsutil.WriteServerText(c, []byte(ip))
			wsutil.ReadClientText(c)
		}
	})}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return l.Addr().String()
}

// Each case has a host and a cookie of its own, with pages on an http.proxy and WebSockets on a proxy. A cookie that the
// browser refuses or withholds leaves the round robin, which shows as two backends.
func TestWithChromiumStickyCookieAttributes(t *testing.T) {
	t.Parallel()
	const (
		option    = "kz:connect.cookie."
		bothWays  = "return count(request(pages), socket(sockets), socket(sockets), request(pages));"
		hoursLeft = "await request(pages)(); const { expires } = await cookieStore.get('max-age');" +
			"return Math.round((expires - Date.now()) / 3600e3);"
		isVisible = "await request(pages)(); return Number(document.cookie.includes('=kz1.'));"
	)
	cases := []struct {
		name, page, script string // page is the host of the page, if it is not that of the case
		attributes         []string
		want               int
	}{
		{"http2", "", "return Number(performance.getEntriesByType('navigation')[0].nextHopProtocol === 'h2');", nil, 1},
		{"default", "", bothWays, nil, 1},
		{"from-101", "www.example.com", "return count(socket(sockets), request(pages), request(pages));", nil, 1},
		{"httponly", "", isVisible, nil, 0},
		{"visible", "", isVisible, []string{option + "httponly", "off"}, 1},
		{"cross-site", "www.example.org", bothWays, []string{option + "partitioned", "on"}, 1},
		{"strict", "www.example.org", "return count(request(pages));", []string{option + "samesite", "strict"}, 2},
		{"path", "", "return count(async () => (await request(pages)(), socket(sockets)()));", []string{option + "path", "/ws"}, 1},
		{"other-path", "", "return count(request(pages));", []string{option + "path", "/ws"}, 2},
		{"max-age", "", hoursLeft, []string{option + "ttl", "8 hours", option + "httponly", "off"}, 8},
		{"domain", "www.example.com", isVisible, []string{option + "domain", "example.com", option + "httponly", "off"}, 1},
	}
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	a, b := startNamedBackend(t, r.Network+".240"), startNamedBackend(t, r.Network+".241")
	hosts := []string{"www.example.com", "www.example.org"}
	service := func(name, kind, accept, scheme string, properties ...string) string {
		children := harness.Elements("name", name, "accept", accept, "connect", scheme+a+"/", "connect", scheme+b+"/",
			"type", kind, "properties", harness.Elements(append(properties, "kz:connect.policy", "round-robin")...))
		bind := map[string]string{"proxy": "wss.bind", "http.proxy": "https.bind"}[kind]
		children += harness.Options(bind, m.Addr())
		if kind == "proxy" {
			children += harness.Elements("cross-site-constraint", harness.Elements("allow-origin", "*"))
		}
		return harness.Elements("service", children)
	}
	var config string
	for _, host := range hosts {
		config += service(host, "http.proxy", "https://"+host+"/", "http://")
	}
	for _, c := range cases {
		host, properties := c.name+".example.com", append([]string{"kz:connect.cookie", c.name}, c.attributes...)
		hosts = append(hosts, host)
		config += service(c.name, "http.proxy", "https://"+host+"/", "http://", properties...)
		config += service(c.name+"-sockets", "proxy", "wss://"+host+"/ws", "ws://", properties...)
	}
	store, _ := harness.MakeCertificate(t, hosts...)
	r.Run(0, config+"<security><keystore><file>"+store+"</file></keystore></security>")

	browser := chrome.Browser(t, "MAP *.example.* "+m.Addr()+", MAP * ~NOTFOUND", chromedp.IgnoreCertErrors)
	for _, c := range cases {
		host := c.name + ".example.com"
		urls := "const pages = 'https://" + host + "/', sockets = 'wss://" + host + "/ws';"
		var got int
		chrome.Script(t, browser, "https://"+cmp.Or(c.page, host)+"/", urls+askBackends+c.script, &got)
		if got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
