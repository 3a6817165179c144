package directory

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/bmatcuk/doublestar/v4"
)

func TestPatterns(t *testing.T) {
	tests := []struct {
		pattern, name string
		want          bool
	}{
		{"**/*", "a.html", true},
		{"**/*", "a/b/c.html", true},
		{"**/*.js", "a.js", true},
		{"**/*.js", "d/e/a.js", true},
		{"**/*.js", "a.jsx", false},
		{"*.js", "a.js", true},
		{"*.js", "d/a.js", false},
		{"/*.js", "a.js", true},
		{"img/", "img/a/b.png", true},
		{"img/**", "img/a.png", true},
		{"img/**", "image/a.png", false},
		{"a?c", "abc", true},
		{"a?c", "a/c", false},
		{"[ab].txt", "a.txt", false},
		{"[ab].txt", "[ab].txt", true},
		{"{a,b}.txt", "a.txt", false},
		{"{a,b}.txt", "{a,b}.txt", true},
		{`a\*`, "a*", false},
		{`a\*`, `a\b`, true},
		{"d/***/x", "d/e/f/x", true},
		{"index.html", "index.html", true},
		{"index.html", "d/index.html", false},
	}
	for _, tt := range tests {
		r := newRule(tt.pattern, nil)
		if got := doublestar.MatchUnvalidated(r.glob, tt.name); got != tt.want {
			t.Errorf("%q (as %q) matches %q = %v, want %v", tt.pattern, r.glob, tt.name, got, tt.want)
		}
	}
}

func TestMostSpecificPatternWins(t *testing.T) {
	locations := []Location{
		{[]string{"index.html"}, lifetimes("exact")},
		{[]string{"img/**", "media/**"}, lifetimes("below")},
		{[]string{"**/*.js", "**/*.css"}, lifetimes("kind")},
		{[]string{"**/*"}, lifetimes("all")},
		{[]string{"img/*.png"}, lifetimes("kind-there")},
		{[]string{"same/*.a"}, lifetimes("first")},
		{[]string{"same/*.a"}, lifetimes("last")},
		{[]string{"**/?.txt"}, lifetimes("one")},
		{[]string{"**/*.txt"}, lifetimes("any")},
	}
	h := newHandler(t, Options{Dir: t.TempDir(), Locations: locations})
	for name, want := range map[string]string{
		"index.html": "exact", "d/index.html": "all", "img/a.png": "kind-there", "img/d/a.png": "below",
		"media/x": "below", "a.js": "kind", "d/a.css": "kind", "same/x.a": "last", "a.txt": "one", "ab.txt": "any",
	} {
		p := h.policy(name)
		if p == nil || p.directives[0].name != want {
			t.Errorf("policy(%q) = %v, want %s", name, p, want)
		}
	}
	if p := newHandler(t, Options{Dir: t.TempDir(), Locations: locations[:1]}).policy("other"); p != nil {
		t.Errorf("no match: got %v, want none", p)
	}
}

// lifetimes reads name, name=SECONDS and name=m+SECONDS, separated by commas.
func lifetimes(text string) (list []Directive) {
	for item := range strings.SplitSeq(text, ", ") {
		name, value, valued := strings.Cut(item, "=")
		value, modified := strings.CutPrefix(value, "m+")
		n, _ := strconv.Atoi(value)
		list = append(list, Directive{name, time.Duration(n) * time.Second, valued, modified})
	}
	return list
}

func TestCacheControl(t *testing.T) {
	const now = 1000000
	tests := []struct {
		setting string
		age     int64 // of the file, seconds
		control string
		expires int64 // seconds from now, -1 = absent
	}{
		{"no-cache", 0, "no-cache", -1},
		{"public, max-age=60", 0, "public, max-age=60", 60},
		{"max-age=0", 0, "max-age=0", 0},
		{"max-age=3600, must-revalidate", 0, "max-age=3600, must-revalidate", 3600},
		{"max-age=9000000000", 0, "max-age=2147483647", 2147483647},
		{"max-age=m+100", 30, "max-age=70", 70},
		{"max-age=m+100", 100, "max-age=0", 0},
		{"max-age=m+100", 500, "max-age=0", 0},
		{"max-age=50, max-age=m+100", 30, "max-age=50", 50},
		{"max-age=50, max-age=m+100", 80, "max-age=20", 20},
		{"max-age=m+100, private, max-age=50", 80, "max-age=20, private", 20},
		{"max-age=9, max-age=5", 0, "max-age=5", 5},
		{"s-maxage=m+10, max-age=3", 4, "s-maxage=6, max-age=3", 3},
		{"Max-Age=7", 0, "max-age=7", 7},
	}
	for _, tt := range tests {
		got := newPolicy(lifetimes(tt.setting)).at(time.Unix(now, 0), time.Unix(now-tt.age, 0))
		expires := ""
		if tt.expires >= 0 {
			expires = time.Unix(now+tt.expires, 0).UTC().Format(http.TimeFormat)
		}
		if string(got.control) != tt.control || string(got.expires) != expires {
			t.Errorf("%q, age %d: got %q, %q, want %q, %q", tt.setting, tt.age, got.control, got.expires, tt.control, expires)
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add("**/*.js", "a/b.js")
	f.Add("[a-", "[a-")
	f.Add("{{,", "x")
	f.Add(`\`, `\`)
	f.Fuzz(func(t *testing.T, pattern, name string) {
		if len(pattern) > 64 || len(name) > 256 || !utf8.ValidString(pattern) {
			return
		}
		r := newRule(pattern, nil)
		if !doublestar.ValidatePattern(r.glob) {
			t.Fatalf("%q becomes %q, which is no pattern", pattern, r.glob)
		}
		doublestar.MatchUnvalidated(r.glob, name)
		literal := strings.TrimLeft(pattern, "/")
		if !strings.ContainsAny(pattern, "*?") && literal != "" && !strings.HasSuffix(literal, "/") &&
			!doublestar.MatchUnvalidated(r.glob, literal) {
			t.Fatalf("%q (as %q) does not match itself", pattern, r.glob)
		}
	})
}
