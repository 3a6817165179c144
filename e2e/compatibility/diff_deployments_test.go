//go:build linux

package compatibility

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	site   = "http://example.com:8080"
	wsSite = "ws://example.com:8080"
	app    = "http://localhost:3000"
	wsApp  = "ws://localhost:3000"
)

// deployments are configurations and commands as users write them. See also [manualDeployments].
var deployments = []deployment{
	{
		name: "neighboring paths", backends: []int{3000, 4000},
		config: configOf(
			service("http.proxy", site+"/", app+"/"),
			service("http.proxy", site+"/api", "http://localhost:4000/api"),
			service("http.proxy", site+"/admin/", "http://localhost:4000/"),
			directory("/docs/", "welcome-file", "index.html"),
			directory("/static"),
			service("http.redirect", site+"/old/", "", harness.Props("location", site+"/new/")),
			service("echo", wsSite+"/echo", ""),
			service("proxy", wsSite+"/chat/", "ws://localhost:4000/")),
		probes: slices.Concat(
			probes("GET POST WS", site, "/ /api /api/ /api/users?a=b /apix /API /admin /admin/ /adminx /docs /docs/ /docsx /static /static/ "+
				"/static/digits.txt /old /old/ /echo /echo/ /echox /chat /chat/ /chat/room"),
			probes("HEAD PUT PATCH DELETE OPTIONS", site, "/ /api /admin /admin/ /docs/ /old/ /echo"),
			probes("GET", site, "/admin?a=b /docs?a=b //api /api//users /api/../admin/ /api%2Fusers /%61pi /api;v=1"),
			probes("GET WS", "http://www.example.com:8080", "/ /echo")),
	},
	{
		name: "paths without a root service", backends: []int{3000},
		config: configOf(service("http.proxy", site+"/app/", app+"/"), directory("/docs/", "welcome-file", "index.html"), service("echo", wsSite+"/echo/", "")),
		probes: probes("GET POST WS", site, "/ /app /app/ /appx /docs /docs/ /echo /echo/"),
	},
	{
		name: "uploads beside an application", backends: []int{3000},
		config: configOf(service("http.proxy", site+"/", app+"/"), directory("/uploads/")),
		probes: probes("GET POST WS", site, "/uploads /uploads/ /uploads/digits.txt"),
	},
	{
		name: "stripped prefixes", backends: []int{3000},
		config: configOf(
			service("http.proxy", site+"/app/", app+"/"),
			service("http.proxy", site+"/v1/", app+"/internal/", harness.Props("kz:prefix.header", "X-Forwarded-Prefix")),
			service("proxy", wsSite+"/own/", wsApp+"/"),
			service("proxy", wsSite+"/client/", wsApp+"/", connectOptions("kz:connect.request", "client"))),
		probes: slices.Concat(
			probes("GET POST WS", site, "/app/ /app/a/b?c=%20d /app/app/ /app/a%2Fb /v1/ /v1/users"),
			probes("GET", site, "/app/", "Accept-Encoding: gzip", "Range: bytes=0-1", "Authorization: Bearer token"),
			probes("WS", site, "/app/room?a=b /own/room?a=b /client/room?a=b", "Cookie: a=b", "Sec-WebSocket-Protocol: chat, other")),
	},
	{
		name: "redirects and cookies of backends", backends: []int{3000},
		config: configOf(
			service("http.proxy", site+"/", app+"/"),
			service("http.proxy", site+"/app/", app+"/"),
			service("http.proxy", site+"/same/", app+"/same/"),
			service("http.proxy", site+"/public/", app+"/", connectOptions("kz:connect.host", "public")),
			service("http.proxy", site+"/off/", app+"/", harness.Props("rewrite-location", "disabled")),
			service("http.proxy", site+"/mapped/", app+"/", harness.Props("rewrite-cookie-domain", "enabled", "rewrite-cookie-path", "enabled",
				"cookie-domain-mapping", harness.Elements("from", "localhost", "to", "example.com"),
				"cookie-path-mapping", harness.Elements("from", "/", "to", "/mapped/"),
				"location-mapping", harness.Elements("from", "https://other.example/", "to", site+"/other/")))),
		probes: backendRedirects(site, "/ /app/ /same/ /public/ /off/ /mapped/"),
	},
	{
		name: "a prefix behind an ingress", backends: []int{3000},
		config: configOf(service("http.proxy", "http://example.com/app/", app+"/",
			harness.Options("http.bind", "80", "kz:trusted.proxies", proxyIP), connectOptions("kz:connect.host", "public"))),
		probes: ingressRedirects("http://example.com"),
	},
	{
		name: "a front with a path behind an ingress", backends: []int{3000},
		commands: []string{"run --front http://example.com/app/ --behind " + app + "/"},
		probes:   ingressRedirects("http://example.com"),
	},
	{
		name: "a route behind an ingress", backends: []int{3000},
		commands: []string{"run --front :80 --behind /app=" + app + "/"},
		probes:   ingressRedirects("http://example.com"),
	},
	{
		name: "http.redirect",
		config: configOf(
			service("http.redirect", site+"/", "", harness.Props("location", "https://example.com/")),
			service("http.redirect", site+"/keep/", "", harness.Props("location", "https://example.com/new/", "kz:keep.path", "on")),
			service("http.redirect", site+"/host", "", harness.Props("location", "https://www.example.com", "kz:keep.path", "on")),
			service("http.redirect", site+"/moved", "", harness.Props("location", site+"/?a=b", "status-code", "301", "cache-control", "max-age=60"))),
		probes: probes("GET HEAD POST WS", site, "/ /a?b=c /keep/ /keep/a%20b?c=d /host /host/a?b /moved /moved/a"),
	},
	{
		name: "static files",
		config: configOf(directory("/"), directory("/listed/", "options", "indexes"),
			directory("/spa/", "welcome-file", "index.html", "kz:fallback", "index.html", "kz:dotfiles", "hide", "kz:range", "on", "kz:compression", "on",
				"location", harness.Elements("patterns", "**/*.js", "cache-control", "public, max-age=1 hour"))),
		probes: slices.Concat(fileProbes(site), fileProbes(site+"/listed"), fileProbes(site+"/spa")),
	},
	{
		name: "message sizes", backends: []int{3000},
		config: configOf(
			service("echo", wsSite+"/echo", ""),
			service("echo", wsSite+"/raised", "", harness.Options("ws.maximum.message.size", "256k")),
			service("proxy", wsSite+"/proxy", wsApp+"/"),
			service("http.proxy", site+"/app/", app+"/"),
			service("http.proxy", site+"/handover/", app+"/", harness.Props("kz:handover", "restart")),
			service("http.proxy", site+"/limited/", app+"/", harness.Options("kz:request.body.max", "1k"))),
		probes: append(largeMessages(site, "/echo /raised /proxy /app/ /handover/"), probe{method: "POST", url: site + "/app/", size: len(largeText)},
			probe{method: "POST", url: site + "/limited/", size: 1024}, probe{method: "POST", url: site + "/limited/", size: 1025}),
	},
	{name: "untrusted proxies", backends: []int{3000}, config: forwardingConfig(""), probes: forwardedProbes(site, forwardingPaths)},
	{
		name: "trusted proxies", backends: []int{3000},
		config: forwardingConfig(harness.Options("kz:trusted.proxies", proxyIP)), probes: forwardedProbes(site, forwardingPaths),
	},
	{
		name: "a file of KAAZING Gateway", backends: []int{3000}, commands: []string{"-config gateway.xml"},
		config: kaazingConfig("", "", "", ""),
		pinned: kaazingConfig(
			harness.Elements("kz:gateway", harness.Elements("kz:log.timestamps", "disabled"), "service-defaults", harness.Options("ws.maximum.message.size", "128k")),
			harness.Elements("welcome-file", "none", "kz:dot.paths", "web-root"),
			harness.Props("use-forwarded", "ignore", "kz:forwarded.header", "send", "kz:connect.policy", "in-order")+connectOptions("kz:connect.host", "back-end"),
			harness.Props("kz:connect.policy", "in-order")+connectOptions("kz:connect.request", "own", "kz:connect.host", "back-end")),
		probes: slices.Concat(fileProbes(site), appProbes(site), probes("GET", site, "/api/users?.km=D /;get/api/users", "X-Origin: "+site)),
	},
	{
		name: "a file that the release wrote", backends: []int{3000},
		prepare: []string{"new gateway.xml --front :8080 --files dist --behind /api,/ws=" + app},
		probes:  slices.Concat(fileProbes(site), appProbes(site)),
	},
	{
		name: "a WebSocket backend, by flags", backends: []int{3000},
		commands: []string{"run --front :8080 --pages https://other.example --behind " + wsApp + "/"}, probes: socketProbes(site, "/"),
	},
	{
		name: "another origin, by flags", backends: []int{3000},
		commands: []string{"run --front :8080 --pages https://other.example --behind " + app}, probes: crossOriginProbes(site),
	},
	{
		name: "two ports", commands: []string{"run --front :8080 --front :9090"},
		probes: []probe{{method: handshake, url: site + "/", statusOnly: true}, {method: handshake, url: "http://example.com:9090/", statusOnly: true}},
	},
	{
		name: "overlapping hosts", env: []string{clusterKey},
		commands: []string{"run --front ws://localhost:8080/ --hosts 127.0.0.1,127.0.0.2 --hosts 127.0.0.1,127.0.0.3 --member 127.0.0.1"},
		probes:   []probe{{method: handshake, url: "http://localhost:8080/", statusOnly: true}},
	},
}

const (
	clusterKey      = "KZFAST_CLUSTER_KEY=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	forwardingPaths = "/default/ /inject/ /exclude/ /denied/ /own /client"
)

// kaazingConfig is a file with KAAZING's namespace. The arguments are added to the document, to the properties of its
// directory, to its http.proxy and to its proxy.
func kaazingConfig(document, files, httpProxy, proxy string) string {
	return `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` + document +
		service("directory", site+"/", "", harness.Elements("properties", harness.Elements("directory", "file://"+siteRoot)+files)) +
		service("http.proxy", site+"/api/", app+"/", httpProxy) + service("proxy", wsSite+"/ws", wsApp+"/", proxy) + "</gateway-config>"
}

func forwardingConfig(defaults string) string {
	return configOf(harness.Elements("service-defaults", defaults),
		service("http.proxy", site+"/default/", app+"/"),
		service("http.proxy", site+"/inject/", app+"/",
			harness.Props("use-forwarded", "inject", "kz:client.ip.header", "X-Real-IP", "kz:prefix.header", "X-Forwarded-Prefix")),
		service("http.proxy", site+"/exclude/", app+"/", harness.Props("use-forwarded", "exclude")),
		service("http.proxy", site+"/denied/", app+"/", harness.Options("kz:client.deny", "198.51.100.0/24")),
		service("proxy", wsSite+"/own", wsApp+"/"),
		service("proxy", wsSite+"/client", wsApp+"/", connectOptions("kz:connect.request", "client")))
}

func configOf(children ...string) string {
	return harness.Elements("gateway-config", strings.Join(children, "\n"))
}

// service renders a service that is named after its accept. connect may be empty.
func service(kind, accept, connect string, blocks ...string) string {
	if connect != "" {
		connect = harness.Elements("connect", connect)
	}
	return harness.Elements("service", harness.Elements("name", accept, "accept", accept)+connect+harness.Elements("type", kind)+strings.Join(blocks, ""))
}

// directory renders a service for [siteRoot] at a path of [site].
func directory(path string, properties ...string) string {
	return service("directory", site+path, "", harness.Props(append([]string{"directory", "file://" + siteRoot}, properties...)...))
}

func connectOptions(pairs ...string) string {
	return harness.Elements("connect-options", harness.Elements(pairs...))
}
