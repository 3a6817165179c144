package fixed

import (
	"net/url"
	"strings"
	"testing"
)

func TestKeepsPathAndQuery(t *testing.T) {
	for _, tt := range []struct{ accept, location, request, want string }{
		{"/", "https://h/", "/", "https://h/"},
		{"/", "https://h", "/a%2Fb/%20?x=1&y", "https://h/a%2Fb/%20?x=1&y"},
		{"/", "https://h", "//other.test/", "https://h//other.test/"},
		{"/", "https://h", "/@other.test", "https://h/@other.test"},
		{"/", "https://h/", "/é#x?a#b", "https://h/%C3%A9%23x?a%23b"},
		{"/old/", "https://h", "/old/x", "https://h/old/x"},
		{"/old/", "https://h/", "/old/x", "https://h/x"},
		{"/old/", "https://h/new", "/old/x", "https://h/new/x"},
		{"/old", "https://h/new", "/old?q", "https://h/new?q"},
		{"/old", "https://h/new", "/old/", "https://h/new/"},
		{"/old", "https://h/new/", "/old/x", "https://h/new/x"},
		{"/", "https://h/?from=old#top", "/x?q=1", "https://h/x?from=old&q=1#top"},
		{"/old/", "/", "/old///other.test", "/other.test"},
		{"/old/", "/", `/old/\other.test`, "/%5Cother.test"},
	} {
		path, query, _ := strings.Cut(tt.request, "?")
		if got := string(newTarget(tt.location, tt.accept).location([]byte(path), []byte(query))); got != tt.want {
			t.Errorf("%s at %s to %s: got %s, want %s", tt.request, tt.accept, tt.location, got, tt.want)
		}
	}
}

func FuzzLocationStaysOnItsHost(f *testing.F) {
	for _, path := range []string{"/other.test", `\other.test`, "%2Fother.test", "\t/other.test", "@other.test", ".other.test", ":1"} {
		f.Add(path, "a\r\nb")
	}
	f.Fuzz(func(t *testing.T, path, query string) {
		for location, host := range map[string]string{"https://h": "h", "https://h:8443/": "h:8443", "//h": "h", "/": "", "/new": ""} {
			for _, accept := range []string{"/", "/old"} {
				got := string(newTarget(location, accept).location([]byte(accept+path), []byte(query)))
				// The parser of requests refuses broken escapes.
				u, err := url.Parse(strings.ReplaceAll(got, "%", "%25"))
				if err != nil || u.Host != host || !printable(got) || strings.Contains(got, `\`) || strings.HasPrefix(got, "///") {
					t.Errorf("%q at %s to %s: %q, %v", path, accept, location, got, err)
				}
			}
		}
	})
}

func TestAsteriskKeepsTheHost(t *testing.T) {
	h, err := NewRedirect(RedirectOptions{Location: "https://*:8443/", Status: 308, KeepPath: true, Accept: "/", Host: "0.0.0.0"})
	if err != nil {
		t.Fatal(err)
	}
	for authority, host := range map[string]string{
		"Shop.Example.:80": "shop.example", "localhost": "localhost", "192.0.2.1:80": "192.0.2.1", "[2001:DB8::1]:80": "[2001:db8::1]",
		"": "", "a@b": "", "a/b": "", `a\b`: "", "a\n": "", "a:1:2": "",
	} {
		want := ""
		if host != "" {
			want = "https://" + host + ":8443/*?q"
		}
		if got := string(h.location([]byte(authority), []byte("/*"), []byte("q"))); got != want {
			t.Errorf("%q: got %q, want %q", authority, got, want)
		}
	}
}
