package conf

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func parseProperties(kind, properties string) (*Config, Diagnostics) {
	return Parse("a.xml", []byte(document(serviceWith(kind, map[string]string{"properties": properties}))), Options{Strict: true})
}

func TestHealthCheckOptionsAreRead(t *testing.T) {
	properties := element("kz:connect.probe", "/health") + element("kz:connect.probe.interval", "500ms") +
		element("kz:connect.probe.timeout", "2") + element("kz:connect.probe.status", "200-399, 401") +
		element("kz:connect.probe.failures", "3") + element("kz:connect.probe.passes", "2") +
		element(probePort, "8081") + element(probeTLS, "off") + element(probeHeader, " Host:app.test") + element(probeHeader, "X-Key: a: b") +
		element("kz:connect.retry.duration", "1 min")
	want := HealthCheck{500 * time.Millisecond, 2 * time.Second, []StatusRange{{200, 399}, {401, 401}}, 3, 2, 8081, true, []Header{{"Host", "app.test"}, {"X-Key", "a: b"}}}
	for _, kind := range []string{"proxy", "site"} {
		c, found := parseProperties(kind, properties)
		if found.Failed() {
			t.Fatalf("%s: %s", kind, found)
		}
		u := c.Services[0].Upstream()
		if !reflect.DeepEqual(u.Check, want) || u.RetryDuration != time.Minute {
			t.Errorf("%s: got %+v and %v", kind, u.Check, u.RetryDuration)
		}
		for status, passes := range map[int]bool{200: true, 399: true, 400: false, 401: true, 402: false, 503: false} {
			if u.Check.Accepts(status) != passes {
				t.Errorf("%s: status %d passes: %v", kind, status, !passes)
			}
		}
	}
}

func TestHealthCheckOptionsAreChecked(t *testing.T) {
	path, interval := element("kz:connect.probe", "/health"), element("kz:connect.probe.interval", "2")
	for _, c := range []struct{ kind, beside, option, value, want string }{
		{"proxy tcp", "", "probe.interval", "2 s", ""},
		{"proxy tcp", interval, "probe.failures", "3", ""},
		{"proxy tcp", interval, "unhealthy", "refuse", ""},
		{"proxy tcp", "", "retry.duration", "5", ""},
		{"site", path, "probe.interval", "2000", "a bare number means seconds"},
		{"site", path, "probe.interval", "0", "from 100 ms to 10 min"},
		{"site", path, "probe.timeout", "99ms", "from 100 ms to 10 min"},
		{"site", path, "probe.failures", "0", "from 1 to 100"},
		{"site", path, "probe.passes", "101", "from 1 to 100"},
		{"site", path, "probe.status", "2xx", "such as 200-399 401"},
		{"site", path, "probe.status", "399-200", "such as 200-399 401"},
		{"site", path, "probe.status", "101", "such as 200-399 401"},
		{"site", path, "probe.status", "200-", "such as 200-399 401"},
		{"site", path, "probe.status", "200-600", "such as 200-399 401"},
		{"site", "", "retry.duration", "11 min", "from 0 to 10 min"},
		{"site", interval, "probe.status", "200", "needs a path to request"},
		{"site", "", "probe.timeout", "1", "needs an active health check"},
		{"site", "", "probe.failures", "2", "needs an active health check"},
		{"proxy", "", "probe.passes", "2", "needs an active health check"},
		{"proxy tcp", interval, "probe.port", "9200", ""},
		{"proxy tcp", element(probePort, "9200"), "probe", "/health", ""},
		{"proxy tcp", "", "probe", "/health", "or add <kz:connect.probe.port>"},
		{"site", path, "probe.port", "0", "from 1 to 65535"},
		{"site", path, "probe.port", "65536", "from 1 to 65535"},
		{"site", "", "probe.port", "8081", "needs an active health check"},
		{"proxy udp", path, "probe.port", "8081", "not reached at a TCP port"},
		{"site", path, "probe.tls", "off", "add <kz:connect.probe.port>"},
		{"site", interval, "probe.header", "X-Key: hunter2", "needs a request"},
		{"site", path, "probe.header", "X-Key hunter2", "such as Host: app.example.com"},
		{"site", path, "probe.header", "X-Key: hunter2&#127;", "on one line"},
		{"site", path, "probe.header", "Host: http://hunter2/", "has no valid host"},
		{"site", path, "probe.header", "Host:", "has no valid host"},
		{"site", path + element(probeHeader, "host: a"), "probe.header", "Host: b", "a second time"},
		{"site", path, "probe.header", "Content-Length: 1", "kzfast handles itself"},
		{"site", path, "probe.header", "Host: $host", "write a fixed value"},
		{"proxy udp", "", "probe.interval", "2", "no connection to check"},
		{"proxy udp", "", "retry.duration", "2", "has no effect"},
		{"proxy", element("kz:handover", "any-end"), "retry.duration", "2", "has no effect"},
	} {
		option := "kz:connect." + c.option
		_, found := parseProperties(c.kind, c.beside+element(option, c.value))
		if strings.Contains(found.String(), "hunter2") {
			t.Errorf("<%s> shows a header's value: %s", option, found)
		}
		var about []string
		for _, d := range found {
			if strings.Contains(d.Text, "<"+option+">") && d.Pos.Line > 0 {
				about = append(about, d.Text)
			}
		}
		if c.want == "" && len(about) > 0 || c.want != "" && (len(about) != 1 || !strings.Contains(about[0], c.want)) {
			t.Errorf("<%s> %s in %s: got %q, want %q", option, c.value, c.kind, about, c.want)
		}
	}
}

func FuzzStatusRanges(f *testing.F) {
	f.Add("200-399, 401")
	f.Fuzz(func(t *testing.T, text string) {
		ranges, ok := parseStatusRanges(text)
		if ok != (len(ranges) > 0) {
			t.Errorf("%q: %v, %v", text, ranges, ok)
		}
		for _, r := range ranges {
			if r.Low < 200 || r.High < r.Low || r.High > 599 {
				t.Errorf("%q has the range %v", text, r)
			}
		}
	})
}
