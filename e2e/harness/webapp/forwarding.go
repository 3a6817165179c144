//go:build linux

package webapp

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// forgeries are forwarding headers that a client has made up, as names and values in turn.
var forgeries = map[string][]string{
	"nothing":   nil,
	"address":   {"X-Forwarded-For", "203.0.113.9"},
	"forwarded": {"Forwarded", "for=203.0.113.9;proto=https;host=forged.example"},
	"all": {
		"X-Forwarded-For", "192.0.2.1, 203.0.113.9", "X-Forwarded-Proto", "https", "X-Forwarded-Host", "forged.example", "X-Forwarded-Port", "443",
		"X-Forwarded-Prefix", "/forged", "X-Forwarded-Server", "forged", "X-Real-Ip", "203.0.113.8", "Via", "1.1 forged",
	},
}

// Forwarding sends forged forwarding headers with requests and WebSocket handshakes, and has the backend redirect in every form.
func Forwarding(*testing.T) Application {
	return Application{
		run: func(t *testing.T, d *deployment) {
			c := newClient(t, d)
			for name, header := range forgeries {
				c.call("GET", "/api/streams/tokens/?forges="+name, "", append([]string{"Accept", eventStream}, header...)...)
				c.joinRoom("forges-"+name, header...).end()
			}
			for _, base := range []string{"", "{host}", "{public}"} {
				for _, path := range []string{"/login", "/api/login", "/sso/login"} {
					target, header := "/api/redirect?to="+base+path, []string{"X-Public-Origin", d.origin(appHost)}
					c.call("GET", target, "", header...)
					c.call("GET", target+"&proxied", "", append(header, forgeries["address"]...)...)
				}
			}
			d.recordFinalMetrics(t, keepAliveMetrics...)
		},
		want: map[string]string{
			"client | room forges-all | received":             "hello 1",
			"client | GET /api/redirect?to=/login | Location": "/login",
		},
	}
}

// redirect responds with the Location in the query, and a cookie. In the Location, {host} stands for the origin that the backend
// was asked for, and {public} for that of the page.
func redirect(w http.ResponseWriter, r *http.Request) {
	own := url.URL{Scheme: "http", Host: r.Host}
	origins := strings.NewReplacer("{host}", own.String(), "{public}", r.Header.Get("X-Public-Origin"))
	w.Header().Set("Location", origins.Replace(r.URL.Query().Get("to")))
	w.Header().Set("Set-Cookie", "state=1; Path=/login; Domain="+own.Hostname())
	w.WriteHeader(http.StatusFound)
}
