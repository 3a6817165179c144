package conf

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"
)

func TestTLSGroupSpellings(t *testing.T) {
	for text, want := range map[string][]tls.CurveID{
		"X25519:prime256v1:secp384r1":          {tls.CurveP256, tls.CurveP384, tls.X25519},
		"p-384, x25519,\n secp256r1,P-256":     {tls.CurveP256, tls.CurveP384, tls.X25519},
		"X25519MLKEM768 secp521r1":             {tls.CurveP521, tls.X25519MLKEM768},
		"SecP384r1MLKEM1024:SecP256r1MLKEM768": {tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024},
		"auto":                                 nil,
	} {
		cfg := mustParse(t, "m.xml", "<security><kz:acme/></security>"+echoAt("wss://example.com/", element("kz:ssl.groups", text)))
		if got := cfg.Services[0].AcceptOptions.TLS.Groups; !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

func TestTLSGroupDiagnostics(t *testing.T) {
	groups := func(text string) string { return element("kz:ssl.groups", text) }
	accept := func(name, options string) string {
		return "<service><name>" + name + "</name><accept>wss://example.com/" + name + "</accept><type>echo</type>\n" + element("accept-options", options) + "</service>"
	}
	connect := func(uri, options string) string {
		return "<service><name>p</name><accept>ws://example.com/</accept><connect>" + uri + "</connect><type>proxy</type>\n" + element("connect-options", options) + "</service>"
	}
	const (
		tls12  = "<ssl.protocols>TLSv1.2</ssl.protocols>"
		tunnel = "<kz:reverse>wss://example.com/tunnel</kz:reverse><kz:reverse.from>*</kz:reverse.from>"
	)
	for name, c := range map[string]struct {
		body string
		want []string // in the diagnostics; nil for none about groups
	}{
		"unknown name":            {accept("a", groups("X25519:X448")), []string{"m.xml:2:", "error", "X448", "X25519MLKEM768", "P-256 (prime256v1, secp256r1)"}},
		"empty":                   {accept("a", groups("")), []string{"error", "is empty"}},
		"auto in a list":          {accept("a", groups("auto,X25519")), []string{"error", "auto"}},
		"one port, two lists":     {accept("a", groups("X25519")) + accept("b", groups("P-256")), []string{"[T-7] error", `kz:ssl.groups: "X25519" / "P-256"`}},
		"one port, one list":      {accept("a", groups("X25519")) + accept("b", ""), []string{"[T-7] error", "kz:ssl.groups"}},
		"one port, two spellings": {accept("a", groups("X25519:prime256v1")) + accept("b", groups("P-256,X25519")), nil},
		"hybrid, TLS 1.2 accept":  {accept("a", groups("X25519MLKEM768")+tls12), []string{"m.xml:2:", "error", "TLSv1.3"}},
		"hybrid, TLS 1.2 connect": {connect("wss://b/", groups("X25519MLKEM768")+tls12), []string{"m.xml:2:", "error", "TLSv1.3"}},
		"mixed, TLS 1.2":          {connect("wss://b/", groups("X25519MLKEM768,X25519")+tls12), nil},
		"plain backend":           {connect("ws://b/", groups("X25519")), []string{"warning", "kz:ssl.groups"}},
		"no tunnel":               {connect("wss://b/", element("kz:socks.ssl.groups", "X25519")), []string{"warning", "is not reversed"}},
		"tunnel on a shared port": {accept("a", "") + connect("ws://office/", tunnel+groups("X25519")), []string{"[T-7] warning", "<kz:ssl.groups> has no effect"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, ds := Parse("m.xml", []byte(document("<security><kz:acme/></security>"+c.body)), Options{})
			got := ds.String()
			if c.want == nil && (ds.Failed() || strings.Contains(got, "groups")) ||
				slices.ContainsFunc(c.want, func(part string) bool { return !strings.Contains(got, part) }) {
				t.Errorf("got %s\nwant %q", got, c.want)
			}
		})
	}
}
