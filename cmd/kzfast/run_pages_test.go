//go:build linux

package main

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

const siteHost = "app.example.test"

var handshakeHeaders = []string{"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="}

// A namedSite is a gateway for any host, which its clients call siteHost.
type namedSite struct {
	*bareSite
	port string
}

func runNamedSite(t *testing.T, flags string) namedSite {
	s := namedSite{newBareSite(t), strconv.Itoa(freeport.New(t))}
	s.start("", strings.Fields("run --front :"+s.port+" "+strings.ReplaceAll(flags, "BACKEND", s.backend))...)
	return s
}

// mustGet sends a request from a page of origin, checks the status, and returns the headers of the response.
func (s namedSite) mustGet(status int, method, path, origin string, headers ...string) http.Header {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://127.0.0.1:"+s.port+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	req.Host = siteHost
	req.Header.Set("Origin", origin)
	for header := range slices.Chunk(headers, 2) {
		req.Header.Set(header[0], header[1])
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		s.t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != status {
		s.t.Errorf("%s %s from %s with %v: got %d, want %d", method, path, origin, headers, resp.StatusCode, status)
	}
	return resp.Header
}

func TestOwnPageLoadsUnderAHostName(t *testing.T) {
	t.Parallel()
	s := runNamedSite(t, "--files . --behind /api=BACKEND --pages https://friend.test --kaazing-conventions on")
	for _, path := range []string{"/index.html", "/api/x"} {
		for _, own := range []string{"http://" + siteHost, "https://" + siteHost} {
			s.mustGet(200, "HEAD", path, own)
			if got := s.mustGet(200, "GET", path, own).Get("Access-Control-Allow-Origin"); got != "" {
				t.Errorf("%s is shared with %s", path, got)
			}
			s.mustGet(403, "GET", path, own+":81")
			s.mustGet(403, "GET", path, own, "X-Origin", "https://other.test")
			s.mustGet(403, "GET", path+"?.km=D", own, "X-Origin", own)
			s.mustGet(403, "POST", path, own)
		}
		s.mustGet(403, "GET", path, "https://other.test", "Sec-Fetch-Site", "cross-site")
		s.mustGet(200, "GET", path, "https://public.test", "Sec-Fetch-Site", "same-origin") // a TLS proxy has replaced Host
	}
	s.mustGet(200, "PUT", "/api/x", "https://"+siteHost, "Sec-Fetch-Site", "same-origin")
	s.mustGet(403, "PUT", "/api/x", "http://"+siteHost, "Sec-Fetch-Site", "same-origin")
	s.mustGet(403, "GET", "/api/x", "http://"+siteHost, handshakeHeaders...)
}

func TestOwnWebSocketNeedsATrustedProxysTLS(t *testing.T) {
	t.Parallel()
	for proxies, status := range map[string]int{"127.0.0.1": 101, "192.0.2.1": 403} {
		s := runNamedSite(t, "--behind echo --trusted-proxies "+proxies)
		overTLS := slices.Concat(handshakeHeaders, []string{"X-Forwarded-Proto", "https"})
		s.mustGet(status, "GET", "/", "https://"+siteHost, overTLS...)
		s.mustGet(status, "GET", "/", "https://public.test", slices.Concat(handshakeHeaders, []string{"Forwarded", "proto=https;host=public.test"})...)
		s.mustGet(403, "GET", "/", "https://other.test", overTLS...)
		s.mustGet(403, "GET", "/", "http://"+siteHost, overTLS...)
		s.mustGet(403, "GET", "/", "http://"+siteHost, handshakeHeaders...)
		s.mustGet(403, "GET", "/", "https://"+siteHost, handshakeHeaders...)
	}
}

func TestPagesMayUseEveryMethodAndHeader(t *testing.T) {
	t.Parallel()
	const friend = "https://friend.test"
	s := runNamedSite(t, "--behind BACKEND --pages "+friend+",https://"+siteHost)
	for _, method := range []string{"HEAD", "PUT", "PATCH", "DELETE", "PROPFIND"} {
		s.mustGet(200, method, "/x", "https://"+siteHost)
		s.mustGet(200, method, "/x", friend)
		s.mustGet(403, method, "/x", "https://other.test")
		preflight := []string{"Access-Control-Request-Method", method, "Access-Control-Request-Headers", "x-api-key, x-origin,x-original-id"}
		h := s.mustGet(200, "OPTIONS", "/x", friend, preflight...)
		if h.Get("Access-Control-Allow-Methods") != "*,"+method || !slices.Contains(h["Access-Control-Allow-Headers"], "*,x-api-key,x-original-id") {
			t.Errorf("preflight for %s: %v", method, h)
		}
		if h := s.mustGet(200, "OPTIONS", "/x", "https://other.test", preflight...); h.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("preflight of another origin: %v", h)
		}
	}
}

func TestAllowMethodsLimitsOnlyOtherSites(t *testing.T) {
	t.Parallel()
	s := namedSite{newBareSite(t), strconv.Itoa(freeport.New(t))}
	p, _ := s.start(`<gateway-config><service><name>api</name><accept>http://0.0.0.0:`+s.port+`/</accept><connect>`+s.backend+`/</connect><type>http.proxy</type>
<cross-site-constraint><allow-origin>https://friend.test,http://`+siteHost+`</allow-origin><allow-methods>PATCH</allow-methods></cross-site-constraint>
</service></gateway-config>`, "run", "--config", "-")
	s.mustGet(200, "PUT", "/", "http://"+siteHost)
	s.mustGet(200, "PATCH", "/", "https://friend.test")
	s.mustGet(403, "PUT", "/", "https://friend.test")
	p.waitFor("add the method, or *, to <allow-methods>")
}

func TestBrowserVouchesForAnOwnPage(t *testing.T) {
	t.Parallel()
	s := runNamedSite(t, "--files . --behind /api=BACKEND --pages https://friend.test --kaazing-conventions on")
	for site, status := range map[string]int{"same-origin": 200, "same-site": 403, "cross-site": 403, "": 403} {
		// A proxy has replaced Host.
		s.mustGet(status, "GET", "/index.html", "http://app.localhost:3000", "Sec-Fetch-Site", site)
		s.mustGet(status, "PUT", "/api/x", "http://localhost:3000", "Sec-Fetch-Site", site)
		// A form on a page with Referrer-Policy: no-referrer.
		s.mustGet(status, "POST", "/api/x", "null", "Sec-Fetch-Site", site)
		s.mustGet(403, "POST", "/api/x", "null", "Sec-Fetch-Site", site, "X-Origin", "https://other.test")
	}
}

// Many proxies pass on a client's X-Forwarded-Host, which allow-headers may let a page send.
func TestForwardedHostDoesNotLiftAllowMethods(t *testing.T) {
	t.Parallel()
	s := namedSite{newBareSite(t), strconv.Itoa(freeport.New(t))}
	s.start(`<gateway-config><service><name>api</name><accept>http://0.0.0.0:`+s.port+`/</accept><connect>`+s.backend+`/</connect><type>http.proxy</type>
<accept-options><kz:trusted.proxies>127.0.0.1</kz:trusted.proxies></accept-options>
<cross-site-constraint><allow-origin>*</allow-origin><allow-methods>GET</allow-methods><allow-headers>*</allow-headers></cross-site-constraint>
</service></gateway-config>`, "run", "--config", "-")
	for site, status := range map[string]int{"same-origin": 200, "same-site": 403, "cross-site": 403} {
		s.mustGet(status, "POST", "/", "https://other.test", "X-Forwarded-Proto", "https", "X-Forwarded-Host", "other.test", "Sec-Fetch-Site", site)
	}
}
