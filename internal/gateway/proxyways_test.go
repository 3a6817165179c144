package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A proxyWay is how clients reach a proxy or an http.proxy. All come through a trusted proxy.
type proxyWay struct {
	limitedWay
	ownRequest bool   // the backend gets a handshake of the gateway's own
	properties string // besides those of the test
}

var proxyWays = []proxyWay{
	{limitedWay: limitedWay{name: "own request", scheme: "ws", service: "proxy"}, ownRequest: true},
	{limitedWay: limitedWay{name: "client's request", scheme: "ws", service: "proxy"}},
	{limitedWay: limitedWay{name: "reverse tunnel", scheme: "ws", service: "proxy", tunnel: true}},
	{limitedWay: limitedWay{name: "emulated", scheme: "ws", service: "proxy", kind: emulatedClient}, ownRequest: true},
	{limitedWay: limitedWay{name: "emulated over HTTP2", scheme: "wss", service: "proxy", kind: emulatedClient, http2: true}},
	{limitedWay: limitedWay{name: "event stream over HTTP2", scheme: "sse+ssl", service: "proxy", kind: eventSourceClient, http2: true}, ownRequest: true},
	{limitedWay: limitedWay{name: "upgrade through http.proxy", scheme: "http", service: "http.proxy"}, properties: "<use-forwarded>inject</use-forwarded>"},
	{limitedWay: limitedWay{name: "http.proxy with handover", scheme: "http", service: "http.proxy"}, properties: "<kz:handover>resume</kz:handover>"},
	{limitedWay: limitedWay{name: "request", scheme: "http", service: "http.proxy", kind: requestClient}},
	{limitedWay: limitedWay{name: "request through a reverse tunnel", scheme: "http", service: "http.proxy", kind: requestClient, tunnel: true}},
	{limitedWay: limitedWay{name: "request over HTTP2", scheme: "https", service: "http.proxy", kind: requestClient, http2: true}},
}

// A proxyRig is a gateway with one service before three backends. The token "secret-NAME" logs NAME in.
type proxyRig struct {
	limitedRig
	way      proxyWay
	gateway  *reloading
	common   string // of all its configurations
	accept   string
	options  string
	connects []string
	arrivals chan arrival
}

// An arrival is a request at a backend.
type arrival struct {
	backend int
	*http.Request
}

// tokenRealm is the realm "demo".
func tokenRealm(t *testing.T) string {
	logins := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer secret-")
		if !ok {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Remote-User", user)
		w.Header().Set("Remote-Groups", "AUTHORIZED,staff")
	}))
	t.Cleanup(logins.Close)
	realm := realmOfServer("demo", "Bearer", "kz:http", "<url>"+logins.URL+"</url>")
	return strings.Replace(realm, "<login-modules>", "<kz:subprotocol> access_token </kz:subprotocol><login-modules>", 1)
}

func (w proxyWay) start(t *testing.T, properties string) *proxyRig {
	r := &proxyRig{limitedRig: limitedRig{limitedWay: w.limitedWay, t: t, at: localAddr(t)}, way: w, arrivals: make(chan arrival, 16)}
	scheme := map[string]string{"proxy": "ws", "http.proxy": "http"}[w.service]
	for i := range 3 {
		r.connects = append(r.connects, "<connect>"+scheme+"://"+r.serveBackend(i)+"/</connect>")
	}
	r.accept, r.options, r.common = w.scheme+"://"+r.at+"/app/", "<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>", "<security>"+tokenRealm(t)+"</security>"
	if w.http2 { // only a port with pages speaks HTTP/2
		r.common = strings.Replace(r.common, "<security>", "<security>"+store(t, "keystore", loopback()), 1) + newStage(t).directory("https://"+r.at+"/pages/", r.options, "")
	}
	if w.tunnel {
		inner, reverse := scheme+"://office.invalid:8000/app/", "<kz:reverse>ws://"+localAddr(t)+"/tunnel</kz:reverse>"
		start(t, fmt.Sprintf("<service><name>outer</name><accept>%s</accept><connect>%s</connect><type>%s</type><accept-options>%s</accept-options>"+
			"<connect-options>%s<kz:connect.request>client</kz:connect.request></connect-options></service>", r.accept, inner, w.service, r.options, reverse+anyInnerGateway))
		r.accept, r.options = inner, reverse
	}
	r.gateway = startReloading(t, r.config(properties))
	if w.tunnel {
		eventually(t, "the tunnel is up", func() bool { return r.request("192.0.2.99", "", "").StatusCode == 401 })
	}
	return r
}

// serveBackend starts a backend that selects the subprotocol "chat", and returns its address.
func (r *proxyRig) serveBackend(i int) string {
	at := localAddr(r.t)
	serve(r.t, at, &judge{answer: func(q *http.Request, h http.Header) (int, string) {
		if isProbe(q) { // the health check of an inner gateway
			return http.StatusOK, ""
		}
		r.arrivals <- arrival{i, q.Clone(q.Context())}
		h.Set("Server", "backend")
		h.Set("X-Powered-By", "backend")
		h.Set("X-Frame-Options", "backend")
		if strings.Contains(q.Header.Get("Sec-WebSocket-Protocol"), "chat") {
			h.Set("Sec-WebSocket-Protocol", "chat")
		}
		if q.Header.Get("Upgrade") == "" {
			return http.StatusOK, ""
		}
		return http.StatusSwitchingProtocols, ""
	}})
	return at
}

func (r *proxyRig) config(properties string) string {
	request := "client"
	if r.way.ownRequest {
		request = "own"
	}
	return r.common + fmt.Sprintf("<service><name>app</name><accept>%s</accept>%s<type>%s</type><properties>%s</properties><accept-options>%s</accept-options>"+
		"<connect-options><kz:connect.request>%s</kz:connect.request></connect-options>%s</service>",
		r.accept, strings.Join(r.connects, ""), r.service, properties+r.way.properties, r.options, request, protected)
}

// request opens what the way's clients open, at a path below the service's.
func (r *proxyRig) request(address, path, query string, lines ...string) limitedResponse {
	r.t.Helper()
	url := map[bool]string{false: "http://", true: "https://"}[r.http2] + r.at + "/app/" + path
	switch r.kind {
	case nativeClient:
		lines = with(upgradeHeaders, lines...)
	case emulatedClient:
		return r.mustSend(address, "", "POST", strings.TrimSuffix(url, "/")+"/;e/cbm"+query, []byte(">|<"), lines...)
	case eventSourceClient:
		lines = with(lines, accepts)
	}
	return r.mustSend(address, "", "GET", url+query, nil, lines...)
}

// pass is request for a client that must reach a backend.
func (r *proxyRig) pass(address, path, query string, lines ...string) (http.Header, arrival) {
	r.t.Helper()
	res := r.request(address, path, query, lines...)
	if res.StatusCode >= 300 {
		r.t.Fatalf("got %s", res.Status)
	}
	return res.Header, r.nextArrival()
}

func (r *proxyRig) nextArrival() arrival {
	r.t.Helper()
	select {
	case a := <-r.arrivals:
		return a
	case <-time.After(patience):
		r.t.Fatal("no backend was asked")
		return arrival{}
	}
}

func bearer(user string) string { return "Authorization: Bearer secret-" + user }

// The second client of each room differs in all but the key, and meets a configuration with the backends in another order.
func TestRoomsKeepTheirBackendForEveryKindOfClient(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	for _, way := range proxyWays {
		for _, key := range []string{"path", "query:room", "user"} {
			if key == "path" && way.ownRequest {
				continue
			}
			t.Run(way.name+"/"+key, func(t *testing.T) {
				t.Parallel()
				properties := "<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>" + key + "</kz:connect.hash>"
				r := way.start(t, properties)
				visitRooms := func(address, other string) (backends []int) {
					for room := range 16 { // all on one backend once in 14 million runs
						part := map[string]string{"path": other, "query:room": other, "user": other}
						if part[key] = fmt.Sprint("room", room); way.ownRequest {
							part["path"] = ""
						}
						_, a := r.pass(address, part["path"], "?room="+part["query:room"], bearer(part["user"]))
						backends = append(backends, a.backend)
					}
					return backends
				}
				first := visitRooms("192.0.2.1", "one")
				slices.Reverse(r.connects)
				r.gateway.reload(r.config(properties))
				if second := visitRooms("192.0.2.2", "two"); !slices.Equal(first, second) || slices.Min(first) == slices.Max(first) {
					t.Errorf("the rooms are on the backends %v, and then %v", first, second)
				}
			})
		}
	}
}

// isProbe reports whether r is a gateway's health probe, and not the request of a client.
func isProbe(r *http.Request) bool {
	return r.UserAgent() == http1.Agent && r.Header.Get("Upgrade") == ""
}
