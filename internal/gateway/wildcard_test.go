package gateway

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

const publicHostOption = "<connect-options><kz:connect.host>public</kz:connect.host></connect-options>"

// allBoundTo makes every accept listen at addr. options are further accept options.
func allBoundTo(addr, options string) string {
	return "<service-defaults><accept-options><tcp.bind>" + addr + "</tcp.bind>" + options + "</accept-options></service-defaults>"
}

func allowOrigin(page string) string {
	return "<cross-site-constraint><allow-origin>" + page + "</allow-origin></cross-site-constraint>"
}

// A versionedClient speaks one version of HTTP over TLS, finds every host at one address, and follows no redirects.
type versionedClient struct {
	*http.Transport
	t     *testing.T
	major int
	dials atomic.Int32
}

// inBothVersions runs test with a client for HTTP/1.1, and then with one for HTTP/2.
func inBothVersions(t *testing.T, addr string, id *testkit.Identity, test func(t *testing.T, c *versionedClient)) {
	for major := 1; major <= 2; major++ {
		t.Run(fmt.Sprint("HTTP", major), func(t *testing.T) {
			c := &versionedClient{t: t, major: major}
			c.Transport = &http.Transport{
				TLSClientConfig: trusting(id), ForceAttemptHTTP2: major == 2, DisableCompression: true,
				DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
					c.dials.Add(1)
					return new(net.Dialer).DialContext(ctx, network, addr)
				},
			}
			t.Cleanup(c.CloseIdleConnections)
			test(t, c)
		})
	}
}

// do returns the response and its body. A line for Host changes that header, but not the connection.
func (c *versionedClient) do(method, url, content string, lines ...string) (*http.Response, string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	req := testkit.Must(http.NewRequestWithContext(ctx, method, url, strings.NewReader(content)))
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		if req.Header.Add(name, value); name == "Host" {
			req.Host = value
		}
	}
	r, err := c.RoundTrip(req)
	if err != nil || r.ProtoMajor != c.major {
		c.t.Fatalf("%s %s: %v, %v", method, url, r, err)
	}
	defer r.Body.Close()
	return r, body(c.t, r)
}

// hostEcho is a backend that responds with its name and the Host header. At /away it redirects to its own address.
func hostEcho(t *testing.T, name string) string {
	s := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/away" {
			w.Header().Set("Set-Cookie", "a=b; Domain=127.0.0.1")
			http.Redirect(w, r, fmt.Sprintf("http://%s/login", r.Context().Value(http.LocalAddrContextKey)), http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, name+" "+r.Host)
	}))
	t.Cleanup(s.Close)
	return "<connect>" + s.URL + "/</connect>"
}

func TestWildcardHostsServeTenants(t *testing.T) {
	t.Parallel()
	at, id := localAddr(t), testkit.NewIdentity("*.app.test")
	start(t, "<kz:gateway><kz:host.fallback>off</kz:host.fallback></kz:gateway><security>"+store(t, "keystore", id)+"</security>"+allBoundTo(at, "")+
		serviceXML("tenants", "http.proxy", "https://*.app.test/", hostEcho(t, "tenants")+publicHostOption+"<properties><rewrite-cookie-domain>enabled</rewrite-cookie-domain></properties>")+
		serviceXML("admin", "http.proxy", "https://admin.app.test/api/", hostEcho(t, "admin")+publicHostOption))
	inBothVersions(t, at, id, func(t *testing.T, c *versionedClient) {
		for host, want := range map[string]string{"a.app.test": "tenants", "x.y.app.test": "tenants", "admin.app.test": "admin"} {
			if _, got := c.do("GET", "https://a.app.test/api/", "", "Host: "+host); got != want+" "+host {
				t.Errorf("%s: got %q", host, got)
			}
		}
		if n := c.dials.Load(); n != 1 {
			t.Errorf("the hosts took %d connections", n)
		}
		r, _ := c.do("GET", "https://b.app.test/away", "")
		wantHeaders(t, "a tenant", r.Header, map[string]string{"Location": "https://b.app.test/login", "Set-Cookie": "a=b; Domain=b.app.test"})
		for _, host := range []string{"app.test", "admin.app.test", "a~b.app.test"} {
			if r, _ := c.do("GET", "https://a.app.test/", "", "Host: "+host); r.StatusCode != http.StatusNotFound {
				t.Errorf("%s: got %s", host, r.Status)
			}
		}
	})
}

func TestOnlyATrustedProxyNamesAnotherTenant(t *testing.T) {
	t.Parallel()
	backend := backendURL(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("X-Forwarded-Host")+" "+r.Header.Get("Forwarded"))
	})
	for network, wantOther := range map[string]bool{"127.0.0.0/8": true, "192.0.2.1": false} {
		at := localAddr(t)
		site := func(mode string) string {
			return httpProxyAt(mode, "http://*.app.test/"+mode+"/", backend, tagged("properties", tagged("use-forwarded", mode)))
		}
		start(t, allBoundTo(at, tagged("kz:trusted.proxies", network))+site("inject")+site("ignore"))
		for _, path := range []string{"/inject/", "/ignore/"} {
			for _, line := range []string{"X-Forwarded-Host: b.app.test", "Forwarded: host=b.app.test"} {
				if got := body(t, get(t, at, path, "a.app.test", line)); strings.Contains(got, "b.app.test") != wantOther {
					t.Errorf("%s with %q, trusting %s: the backend got %q", path, line, network, got)
				}
			}
		}
	}
}

func TestWildcardRedirectKeepsTheSubdomain(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	redirect := func(name, accept, location, keepPath string) string {
		return serviceXML(name, "http.redirect", accept, "<properties><location>"+location+"</location><kz:keep.path>"+keepPath+"</kz:keep.path></properties>")
	}
	start(t, allBoundTo(at, "")+redirect("tls", "http://*.app.test/", "https://*.app.test/", "on")+
		redirect("moved", "http://*.old.test:81/", "https://*.new.test:444/*", "off")+redirect("fixed", "http://*.www.test/", "https://www.test/", "on"))
	for host, want := range map[string]string{
		"a.app.test": "https://a.app.test/x*?y", "A.B.app.test.:80": "https://a.b.app.test/x*?y", "a.old.test:81": "https://a.new.test:444/*",
		"a.www.test": "https://www.test/x*?y", "a..app.test": "", "a/.app.test": "", "*.app.test": "",
	} {
		for _, lines := range [][]string{nil, {"Content-Length: 2", ""}} { // the empty line leaves two bytes for the body
			if got := ask(t, at, "POST", "/x*?y", host, lines...).Header.Get("Location"); got != want {
				t.Errorf("%s %v: got %q, want %q", host, lines, got, want)
			}
		}
	}
}

func TestWildcardOrigins(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	start(t, allBoundTo(at, "")+serviceXML("own", "echo", "ws://*.app.test/own", "")+
		serviceXML("open", "echo", "ws://api.test/open", allowOrigin("https://*.app.test"))+
		serviceXML("site", "http.proxy", "http://api.test/site/", hostEcho(t, "site")+allowOrigin("https://*.app.test")+
			strings.Replace(allowOrigin("https://*.eu.app.test"), "</cross", "<allow-methods>PUT</allow-methods></cross", 1)))
	for _, tt := range []struct {
		host, path, page string
		want             int
	}{
		{"a.app.test", "/own", "http://a.app.test", 101},
		{"a.app.test", "/own", "http://b.app.test", 403},
		{"api.test", "/open", "https://a.b.app.test", 101},
		{"api.test", "/open", "https://app.test", 403},
		{"api.test", "/open", "https://myapp.test", 403},
		{"api.test", "/open", "http://a.app.test", 403},
		{"api.test", "/open", "https://a.app.test:444", 403},
	} {
		if r := get(t, at, tt.path, tt.host, with(upgradeHeaders, "Origin: "+tt.page)...); r.StatusCode != tt.want {
			t.Errorf("%v: got %s", tt, r.Status)
		}
	}
	for page, want := range map[string]int{"https://a.eu.app.test": 200, "https://a.app.test": 403} {
		r := ask(t, at, "PUT", "/site/", "api.test", "Origin: "+page)
		if r.StatusCode != want || r.Header.Get("Access-Control-Allow-Origin") != page {
			t.Errorf("PUT from %s: got %s, %v", page, r.Status, r.Header)
		}
	}
}

func TestReloadAddsAnExactHostAboveAWildcard(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	_, port, _ := net.SplitHostPort(at)
	echo := func(label, more string) string {
		return serviceXML(label, "echo", "ws://"+label+".app.test:"+port+"/live", more)
	}
	g := startReloading(t, allBoundTo(at, "")+echo("*", ""))
	open := func(tenant string) *client.Conn {
		host := tenant + ".app.test:" + port
		return mustEcho(t, "127.0.0.1", "ws://"+host+"/live", func(o *client.Options) { o.Header = http.Header{"Origin": {"http://" + host}} })
	}
	other, admitted, denied := open("other"), open("admitted"), open("denied")
	g.reload(allBoundTo(at, "") + echo("*", allowOrigin("https://www.example.com")) + echo("admitted", "") +
		echo("denied", "<accept-options><kz:client.deny>127.0.0.0/8</kz:client.deny></accept-options>"))
	if code := closed(t, denied); code != wsproto.CodePolicyViolation {
		t.Errorf("closed with %d", code)
	}
	echoes(t, other, "still here")
	echoes(t, admitted, "still here")
	if r := get(t, at, "/live", "denied.app.test:"+port, upgradeHeaders...); r.StatusCode != http.StatusForbidden {
		t.Errorf("a new client got %s", r.Status)
	}
}

func TestWildcardBalancerRelaysWithTheClientsHost(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.0.171", "127.0.0.172"}
	freeport.NeedLoopback(t, ips[:]...)
	port, gossip, key := freeport.New(t), freeport.New(t), "<kz:key-file>"+wildcardClusterKey(t)+"</kz:key-file>"
	public, backends := fmt.Sprintf("ws://*.app.test:%d/", port), [2]*judge{{}, {}}
	for i, ip := range ips {
		back := localAddr(t)
		serve(t, back, backends[i])
		start(t, clusterOf(ip, gossip, key, hostPort(ips[0], gossip))+allBoundTo(hostPort(ip, port), "")+
			serviceXML("public", "balancer", public, "<properties><kz:balancer.mode>relay</kz:balancer.mode><kz:balancer.policy>round-robin</kz:balancer.policy></properties>")+
			serviceXML("app", "proxy", "ws://"+hostPort(ip, port)+"/", "<connect>ws://"+back+"/</connect><balance>"+public+"</balance>"+
				strings.Replace(publicHostOption, "<kz:", "<kz:connect.request>client</kz:connect.request><kz:", 1)))
	}
	host := fmt.Sprintf("a.app.test:%d", port)
	eventually(t, "both members serve", func() bool {
		get(t, hostPort(ips[0], port), "/", host, with(upgradeHeaders, follows, "Origin: http://"+host)...)
		return backends[0].count() > 0 && backends[1].count() > 0
	})
	for i, b := range backends {
		if got := b.last().Host; got != host {
			t.Errorf("backend %d got the host %s", i, got)
		}
	}
	if r := get(t, hostPort(ips[0], port), "/", host, with(upgradeHeaders, fmt.Sprintf("Origin: http://b.app.test:%d", port))...); r.StatusCode != http.StatusForbidden {
		t.Errorf("another tenant's page got %s", r.Status)
	}
}

func wildcardClusterKey(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(file, []byte(base64.StdEncoding.EncodeToString([]byte(rand.Text()+"123456"))), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
