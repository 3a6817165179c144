//go:build linux

package compatibility

// corrections lists the wrong results of the latest release that this tree corrects, by the name of the deployment or
// under [optionDefaults]. A better default is no correction: it needs a version of kz:defaults.
// The list starts empty whenever harness.Latest moves.
var corrections = map[string][]correction{
	"a prefix behind an ingress":            {otherApplication(proxyIP), otherApplication(privateIP)},
	"a front with a path behind an ingress": {otherApplication(proxyIP), otherApplication(privateIP)},
	"redirects and cookies of backends": {{
		input:  "GET http://example.com:8080/app/ | Respond: Location: http://localhost:3000/app/login",
		was:    "Location: http://example.com:8080/app/app/login",
		is:     "Location: http://example.com:8080/app/login",
		reason: "the prefix was doubled for a backend that knows it",
	}},
	"uploads beside an application": {
		{
			input:  "GET http://example.com:8080/uploads",
			was:    slashRedirect("/uploads"),
			is:     backendPage + " | backend 127.0.0.1:3000 gets GET /uploads | " + backendHeaders,
			reason: "the redirect led to 404, because the directory has no index",
		},
		postToDirectory("/uploads"),
	},
	"neighboring paths": {
		postToDirectory("/docs"),
		{
			input: "WS http://example.com:8080/admin",
			was:   slashRedirect("/admin"),
			is: `status 101 | Connection: Upgrade | Sec-Websocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo= | Upgrade: websocket | message "hello", opcode 1 | ` +
				"backend 127.0.0.1:3000 gets GET /admin | backend Connection: Upgrade | backend Host: localhost:3000 | backend Sec-Websocket-Key: * | " +
				"backend Sec-Websocket-Version: 13 | backend Upgrade: websocket | backend User-Agent: probe | backend Via: 1.1 kzfast*",
			reason: "browsers follow no redirect of a WebSocket handshake",
		},
	},
	"static files":                       folderRoute(site, "/spa/assets"),
	"a file that the release wrote":      folderRoute(site, "/assets"),
	"single-page app with a certificate": folderRoute("https://example.com", "/assets"),
	"two host names with a certificate":  folderRoute("https://example.com", "/assets"),
	"two ports": {
		{"start", "exit status 255", "", startedIn120},
		{"ports", "", "tcp 0.0.0.0:8080 | tcp 0.0.0.0:9090 | tcp [::]:8080 | tcp [::]:9090", startedIn120},
		{"WS http://example.com:8080/", "connection refused", "status 101", startedIn120},
		{"WS http://example.com:9090/", "connection refused", "status 101", startedIn120},
	},
	"overlapping hosts": {
		{"start", "exit status 255", "", startedIn120},
		{"ports", "", "tcp 127.0.0.1:5942 | tcp 127.0.0.1:8080 | udp 127.0.0.1:5942", startedIn120},
		{"WS http://localhost:8080/", "connection refused", "status 101", startedIn120},
	},
}

const (
	startedIn120   = "1.3.0 refused a command that started in 1.2.0"
	backendPage    = "status 200 | Content-Length: 1700 | Content-Type: text/plain; charset=utf-8 | Date: * | body of 1700 bytes, CRC 38fbbea1"
	backendHeaders = "backend Host: localhost:3000 | backend User-Agent: probe | backend Via: 1.1 kzfast*"
)

func otherApplication(proxy string) correction {
	return correction{
		input: "GET http://example.com/app/ from " + proxy +
			" | Respond: Location: https://example.com/sso/login | X-Forwarded-For: 198.51.100.7 | X-Forwarded-Proto: https",
		was:    "Location: https://example.com/app/sso/login",
		is:     "Location: https://example.com/sso/login",
		reason: "the prefix was added to a redirect to another application behind the same proxy",
	}
}

func postToDirectory(path string) correction {
	return correction{
		input: "POST " + site + path + " with 4 bytes",
		was: "status 308 | Connection: close | Content-Length: 70 | Content-Type: text/html | Location: ." + path +
			`/ | body "<html><head></head><body><h1>308 Permanent Redirect</h1></body></html>"`,
		is:     backendPage + " | backend 127.0.0.1:3000 gets POST " + path + " | backend Content-Length: 4 | " + backendHeaders + ` | backend body "0123"`,
		reason: "the redirect led to 405, because a directory takes no POST",
	}
}

func slashRedirect(path string) string {
	return "status 301 | Content-Length: 69 | Content-Type: text/html | Location: ." + path +
		`/ | body "<html><head></head><body><h1>301 Moved Permanently</h1></body></html>"`
}
