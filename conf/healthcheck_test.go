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
		element("kz:connect.retry.duration", "1 min")
	want := HealthCheck{500 * time.Millisecond, 2 * time.Second, []StatusRange{{200, 399}, {401, 401}}, 3, 2}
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
		{"proxy udp", "", "probe.interval", "2", "no connection to check"},
		{"proxy udp", "", "retry.duration", "2", "has no effect"},
		{"proxy", element("kz:handover", "any-end"), "retry.duration", "2", "has no effect"},
	} {
		option := "kz:connect." + c.option
		_, found := parseProperties(c.kind, c.beside+element(option, c.value))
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
