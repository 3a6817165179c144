//go:build linux

package compatibility

import (
	"net/http"
	"slices"
	"strings"
)

// fileProbes request [siteFiles] below base.
func fileProbes(base string) []probe {
	return slices.Concat(
		probes("GET HEAD", base, "/ /index.html /app.js /LICENSE /video.mp4 /a%20b.txt /docs /docs?a=b /docs/ /assets /assets/ /assets/logo.svg "+
			"/.env /.git/config /.well-known/security.txt /deep/link /missing.js /digits.txt/"),
		probes("POST DELETE OPTIONS", base, "/digits.txt /deep/link"),
		probes("GET", base, "/deep/link", "Accept: text/html"),
		probes("GET", base, "/digits.txt /video.mp4", "Range: bytes=2-5"),
		probes("GET", base, "/digits.txt", "Range: bytes=20-"),
		probes("GET", base, "/video.mp4", "Range: bytes=2-", "If-Range: "+modified.Format(http.TimeFormat)),
		probes("GET", base, "/app.js /style.css /digits.txt /video.mp4", "Accept-Encoding: gzip"),
		probes("HEAD", base, "/app.js", "Accept-Encoding: gzip, deflate, br, zstd"),
		probes("GET", base, "/index.html /app.js", "If-Modified-Since: "+modified.Format(http.TimeFormat)),
		probes("GET", base, "/app.js", "If-None-Match: *"))
}

// appProbes are for an application with an API at /api and a WebSocket at /ws.
func appProbes(base string) []probe {
	return slices.Concat(
		probes("GET HEAD POST PUT PATCH DELETE OPTIONS", base, "/ /api /api/ /api/users?a=b /apix"),
		probes("GET", base, "/api/users", "Accept-Encoding: gzip"),
		probes("POST", base, "/api/users", "Origin: "+base),
		probes("OPTIONS", base, "/api/users", "Origin: https://other.example", "Access-Control-Request-Method: POST"),
		backendRedirects(base, "/api/users"), forwardedProbes(base, "/api/users"), socketProbes(base, "/ws"))
}

// crossOriginProbes come from a page of https://other.example, with each method and its preflight.
func crossOriginProbes(base string) []probe {
	const methods, origin = "GET POST PUT PATCH DELETE", "Origin: https://other.example"
	list := probes(methods, base, "/api/users", origin)
	for method := range strings.FieldsSeq(methods) {
		list = append(list, probes("OPTIONS", base, "/api/users", origin, "Access-Control-Request-Method: "+method, "Access-Control-Request-Headers: x-trace")...)
	}
	return list
}

// socketProbes are for a WebSocket service at path.
func socketProbes(base, path string) []probe {
	return slices.Concat(
		probes("GET WS", base, path+" "+path+"/room?a=b "+path+"x"),
		probes("WS", base, path, "Origin: "+base, "Sec-WebSocket-Extensions: permessage-deflate", "Cookie: a=b"),
		probes("WS", base, path, "Origin: https://other.example"),
		largeMessages(base, path))
}

// largeMessages are at, just above and far above the default limit.
func largeMessages(base, paths string) (list []probe) {
	for path := range strings.FieldsSeq(paths) {
		for _, size := range []int{128 << 10, 128<<10 + 1, len(largeText)} {
			list = append(list, probe{method: handshake, url: base + path, size: size})
		}
	}
	return list
}

// backendRedirects have the backend send each form of Location, and cookies.
func backendRedirects(base, paths string) []probe {
	list := probes("GET", base, paths, "Respond: Set-Cookie: a=1; Path=/; Domain=localhost; HttpOnly", "Respond: Set-Cookie: b=2; Path=/account")
	for _, location := range []string{
		"login", "/", "/login?next=/a", "/app/login", "//localhost:3000/login", app, app + "/login", app + "/app/login", app + "/application",
		app + "/same/login", base + "/login", base + "/app/login", "https://other.example/login",
	} {
		list = append(list, probes("GET", base, paths, "Respond: Location: "+location)...)
	}
	return list
}

// ingressRedirects have the backend at /app/ redirect to the public host, with and without a proxy in front.
func ingressRedirects(base string) (list []probe) {
	for _, location := range []string{"https://example.com/sso/login", "https://example.com/app/login", "/login"} {
		respond := "Respond: Location: " + location
		proxied := probes("GET", base, "/app/", respond, "X-Forwarded-For: 198.51.100.7", "X-Forwarded-Proto: https")
		list = slices.Concat(list, from(publicIP, probes("GET", base, "/app/", respond)), from(proxyIP, proxied), from(privateIP, proxied))
	}
	return list
}

// forwardedProbes come from each kind of address, with and without forwarding headers.
func forwardedProbes(base, paths string) []probe {
	list := slices.Concat(
		probes("GET WS", base, paths),
		probes("GET WS", base, paths, "Forwarded: for=198.51.100.7;proto=https;host=www.example.com"),
		probes("GET WS", base, paths, "X-Forwarded-For: 192.0.2.1, 198.51.100.7", "X-Forwarded-Proto: https", "X-Forwarded-Host: www.example.com",
			"X-Forwarded-Port: 443", "X-Forwarded-Prefix: /outer", "X-Real-IP: 198.51.100.8"))
	return slices.Concat(list, from(proxyIP, list), from(privateIP, list), from(publicIP, list))
}
