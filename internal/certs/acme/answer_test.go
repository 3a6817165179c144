package acme

import (
	"crypto/tls"
	"slices"
	"testing"
)

func TestAnswer(t *testing.T) {
	m := New(Options{Directory: "https://acme.example.com/directory"})
	path := []byte("/.well-known/acme-challenge/token")
	hello := &tls.ClientHelloInfo{ServerName: "GW.example.com", SupportedProtos: []string{Protocol}}
	quiet := func(when string) {
		t.Helper()
		if got := m.Answer(path); got != nil {
			t.Errorf("%s: answer %q", when, got)
		}
		if c, err := m.ConfigForClient(hello); c != nil || err != nil {
			t.Errorf("%s: config %v, %v", when, c, err)
		}
	}
	quiet("nothing open")
	if err := m.Hear("other", []byte(`{"open": [{"host": "gw.example.com", "key": "token.print"}]}`)); err != nil {
		t.Fatal(err)
	}
	if got := m.Answer(path); string(got) != "token.print" {
		t.Errorf("answer %q", got)
	}
	if got := m.Answer([]byte("/.well-known/acme-challenge/")); got != nil {
		t.Errorf("answer %q without a token", got)
	}
	if n := testing.AllocsPerRun(100, func() { m.Answer(path) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	c, err := m.ConfigForClient(hello)
	if err != nil || c == nil || !slices.Equal(c.NextProtos, hello.SupportedProtos) {
		t.Fatalf("config %v, %v", c, err)
	}
	if got := c.Certificates[0].Leaf.DNSNames; !slices.Equal(got, []string{"gw.example.com"}) {
		t.Errorf("certificate for %q", got)
	}
	for _, h := range []*tls.ClientHelloInfo{{ServerName: "gw.example.com", SupportedProtos: []string{"http/1.1"}}, {ServerName: "other.example.com", SupportedProtos: []string{Protocol}}} {
		if c, err := m.ConfigForClient(h); c != nil || err != nil {
			t.Errorf("%q for %s: config %v, %v", h.SupportedProtos, h.ServerName, c, err)
		}
	}
	m.Forget("other")
	quiet("member gone")
}

func TestRefuses(t *testing.T) {
	public := Options{Directory: "https://acme-v02.api.letsencrypt.org/directory"}
	company := Options{Directory: "https://acme.example.com/directory"}
	for host, want := range map[string][2]bool{ // by the public authority, by a company's
		"gw.example.com": {false, false}, "gw": {true, false}, "gw.internal": {true, false},
		"localhost": {true, true}, "a.localhost": {true, true}, "192.0.2.7": {true, true}, "2001:db8::1": {true, true},
	} {
		if got := [2]bool{public.Refuses(host) != "", company.Refuses(host) != ""}; got != want {
			t.Errorf("%s: refused %v, want %v", host, got, want)
		}
	}
}
