package headers

import (
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

var ourHosts = Hosts{Names: []string{"app.test", "[2001:db8::1]"}}

func TestHostsAcceptANameWithAnyPort(t *testing.T) {
	for authority, want := range map[string]bool{
		"app.test": true, "APP.test:8443": true, "app.test.": true, "[2001:DB8:0::1]": true, "[2001:db8::1]:80": true,
		"": false, "other.test": false, "app.test.other.test": false, "myapp.test": false, "app.test@other.test": false,
		"app.test:80@other.test": false, "app.test:x": false, "app.test/x": false, "[2001:db8::1:80]": false,
	} {
		if got := ourHosts.Accepts([]byte(authority)); got != want {
			t.Errorf("%q: got %v, want %v", authority, got, want)
		}
	}
}

func TestFilterRemovesForeignHosts(t *testing.T) {
	const same = "the same"
	for line, want := range map[string]string{
		"X-Forwarded-Host: app.test:8443":                     same,
		"X-Forwarded-Host: public.test":                       same,
		"X-Forwarded-Host: app.test,app.test":                 same,
		"X-Forwarded-Host: other.test":                        "",
		"x_forwarded_host: other.test":                        "",
		"X-Forwarded-Host: other.test, app.test":              "X-Forwarded-Host: app.test",
		"X-Forwarded-Host: app.test;other.test":               "",
		`Forwarded: for=192.0.2.1; Host="app.test:80",for=_b`: same,
		"Forwarded: host=app.test:80":                         same,
		"Forwarded: host=other.test":                          "",
		"Forwarded: for=_a;HOST = other.test;proto=https":     "Forwarded: for=_a;proto=https",
		"Forwarded: host=other.test, for=_a;host=app.test":    "Forwarded: for=_a;host=app.test",
		"Forwarded: host=app.test;host=other.test":            "Forwarded: host=app.test",
		`Forwarded: for=_a;host="app.te\st"`:                  "Forwarded: for=_a",
		`Forwarded: for=_a;x="b;host=other.test"`:             "Forwarded: for=_a",
		`Forwarded: x="open;host=other.test, for=_a`:          "Forwarded: for=_a",
		"X-Other: host=other.test":                            same,
	} {
		fields := fieldsOf("A: 1", line, "B: 2")
		before := linesOf(fields)
		kept, removed := ourHosts.Filter(fields, []byte("public.test"))
		wantLines := before
		if want != same {
			wantLines = strings.Replace("A: 1\r\n"+want+"\r\nB: 2\r\n", "\r\n\r\n", "\r\n", 1)
		} else if n := testing.AllocsPerRun(10, func() { ourHosts.Filter(fields, []byte("public.test")) }); n > 0 {
			t.Errorf("%s: %v allocations", line, n)
		}
		if got := linesOf(kept); got != wantLines || (removed == nil) != (want == same) || linesOf(fields) != before {
			t.Errorf("%s: got %q without %q, want %q", line, got, removed, wantLines)
		}
	}
}

// searchedHost finds hosts as a backend does that does not parse Forwarded.
var searchedHost = regexp.MustCompile(`(?i)host="?([^;,"\s]+)`)

func checkNoForeignHostIsLeft(t *testing.T, value string) {
	t.Helper()
	kept, _ := ourHosts.Filter([]http1.Field{{Name: []byte(Forwarded), Value: []byte(value)}}, nil)
	for _, match := range searchedHost.FindAllStringSubmatch(linesOf(kept), -1) {
		if !ourHosts.Accepts([]byte(match[1])) {
			t.Fatalf("%q becomes %q", value, linesOf(kept))
		}
	}
}

func TestFilterLeavesNoForeignHostInRandomLists(t *testing.T) {
	pieces := []string{"host=", "Host=", "for=_a", "x=", "app.test", "other.test", `"`, `\`, ";", ",", " "}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20000 {
		var value strings.Builder
		for range random.IntN(12) {
			value.WriteString(pieces[random.IntN(len(pieces))])
		}
		checkNoForeignHostIsLeft(t, value.String())
	}
}

func FuzzFilterHosts(f *testing.F) {
	f.Add(`host=other.test, for="[::1]";host="app.test:80";x="\""`)
	f.Fuzz(func(t *testing.T, value string) {
		if http1.IsValue(value) && !strings.ContainsFunc(value, func(r rune) bool { return r > '~' }) { // (?i) folds more than ASCII
			checkNoForeignHostIsLeft(t, value)
		}
	})
}

// However much a client writes in front of them, the entries of the proxies stay the last.
func TestFilterKeepsTheLastEntries(t *testing.T) {
	for name, element := range map[string]string{ForwardedHost: "app.test", Forwarded: "for=192.0.2.1"} {
		full := name + ": " + strings.Repeat(element+", ", maxEntries-1) + element
		if _, removed := ourHosts.Filter(parse(full), nil); removed != nil {
			t.Errorf("%s: %.40q is removed within the limit", name, removed)
		}
		kept, removed := ourHosts.Filter(parse(name+": first|A: b|"+strings.Replace(full, ": ", ": second, ", 1)), nil)
		if want := parse("A: b|" + full); removed == nil || !reflect.DeepEqual(kept, want) {
			t.Errorf("%s: kept %.40q, removed %q", name, kept, removed)
		}
	}
}
