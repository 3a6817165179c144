package gateway

import (
	"net/http"
	"strings"
	"testing"
)

// listForms are the ways in which proxies extend a header. Each returns the lines for "Name: a, b".
var listForms = map[string]func(line string) []string{
	"one line":       func(line string) []string { return []string{line} },
	"empty elements": func(line string) []string { return []string{strings.ReplaceAll(line, ", ", ",, ") + ","} },
	"repeated lines": func(line string) []string {
		name, _, _ := strings.Cut(line, ":")
		return strings.Split(strings.ReplaceAll(line, ", ", "\n"+name+": "), "\n")
	},
}

func TestForwardingHeadersAreLists(t *testing.T) {
	t.Parallel()
	const (
		client     = "192.0.2.1"
		oneProxy   = "X-Forwarded-For: 198.51.100.1, " + client // the client has written the first entry
		twoProxies = oneProxy + ", 127.0.0.2"
	)
	cases := []struct {
		want  string
		lines []string
	}{
		{"https://app.test", []string{twoProxies, "X-Forwarded-Proto: https, https"}},
		{"https://app.test", []string{twoProxies, "X-Forwarded-Proto: HTTPS, http"}},
		{"https://app.test", []string{twoProxies, "X-Forwarded-Proto: https"}},
		{"https://app.test", []string{twoProxies + ", 127.0.0.3", "X-Forwarded-Proto: wss, ws"}},
		{"http://app.test", []string{twoProxies, "X-Forwarded-Proto: https, http, https"}},
		{"http://app.test", []string{oneProxy, "X-Forwarded-Proto: https, http"}},
		{"https://app.test", []string{oneProxy, "X-Forwarded-Proto: http, https"}},
		{"https://app.test", []string{oneProxy, "X-Forwarded-Proto: https", "X-Forwarded-Proto: http"}},
		{"https://app.test:1", []string{oneProxy, "X-Forwarded-Proto: https", "X-Forwarded-Host: app.test:1", "X-Forwarded-Host: app.test:2"}},
		{"https://app.test", []string{twoProxies, "X-Forwarded-Proto: https", "X-Forwarded-Host: app.test:1, app.test:2, app.test:3"}},
		{"https://app.test", []string{twoProxies, "X-Forwarded-Proto: https", "X-Forwarded-Host: app.test:1, app.test:2, other.test"}},
		{"https://app.test", []string{oneProxy, "X-Forwarded-Proto: https", "X-Forwarded-Host: app.test:1, app.test:2"}},
		{"https://app.test:1", []string{oneProxy, "X-Forwarded-Proto: https", "X-Forwarded-Host: app.test:1, other.test"}},
		{"http://app.test", []string{twoProxies, "X-Forwarded-Host: other.test, other.test"}},
		{"https://app.test:2", []string{`Forwarded: for=198.51.100.1;proto=http, for=192.0.2.1;proto=https;host="app.test:2", for=127.0.0.2;proto=http`}},
		{"https://app.test", []string{"Forwarded: for=192.0.2.1, for=127.0.0.2", "X-Forwarded-Proto: https, http"}},
		{"http://app.test", []string{twoProxies, "X-Real-IP: 198.51.100.1, 127.0.0.2", "X-Forwarded-Prefix: /a, /b"}},
	}
	const source = "<kz:client.ip.header>X-Real-IP</kz:client.ip.header><kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>"
	const inject = source + "<use-forwarded>inject</use-forwarded>"
	for kind, service := range map[string]struct{ scheme, elements string }{
		"http.proxy": {"http", "<type>http.proxy</type><properties>" + inject + "</properties>"},
		"handover":   {"http", "<type>http.proxy</type><properties>" + inject + "<kz:handover>restart</kz:handover></properties>"},
		"proxy": {"ws", "<type>proxy</type><properties>" + source + "</properties>" +
			"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"},
	} {
		t.Run(kind, func(t *testing.T) {
			at, back, j := localAddr(t), localAddr(t), new(judge)
			serve(t, back, j)
			start(t, "<service><name>app</name><accept>"+service.scheme+"://app.test/app/</accept><connect>"+service.scheme+"://"+back+"/</connect>"+
				service.elements+"<accept-options><tcp.bind>"+at+"</tcp.bind>"+trustLoopback+"</accept-options></service>")
			for form, linesOf := range listForms {
				for _, c := range cases {
					lines := with(upgradeHeaders, "Origin: "+c.want) // a page of the site itself
					for _, line := range c.lines {
						written := linesOf(line)
						isHost := strings.HasPrefix(line, "X-Forwarded-Host") // which is no list
						isSplitScheme := strings.HasPrefix(line, "X-Forwarded-Proto") && len(written) > 1
						if isHost || isSplitScheme {
							written = []string{line}
						}
						lines = append(lines, written...)
					}
					if r := get(t, at, "/app/", "app.test", lines...); r.StatusCode != http.StatusSwitchingProtocols {
						t.Errorf("%q as %s: %s", c.lines, form, r.Status)
						continue
					}
					value := func(name string) string { return strings.Join(j.last().Header.Values(name), ",") }
					got := value("X-Forwarded-Proto") + "://" + value("X-Forwarded-Host") + value("X-Forwarded-Prefix") + " for " + value("X-Real-IP")
					if want := c.want + "/app for " + client; got != want {
						t.Errorf("%q as %s: the backend got %s, want %s", c.lines, form, got, want)
					}
				}
			}
		})
	}
}
