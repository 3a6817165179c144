package setup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// bothSides reads the two files of a plan in a folder with their keys, and gives what is wrong with them.
func bothSides(t testing.TB, dir string, p *Plan) (outer, inner *conf.Config, faults []string) {
	t.Helper()
	read := func(name string, fill func() (string, error)) *conf.Config {
		text, err := fill()
		if err != nil {
			t.Fatal(err)
		}
		c, found := conf.Parse(filepath.Join(dir, name), []byte(text), conf.Options{})
		for _, e := range found.Errors() {
			if e.Rule != "T-2" { // the certificate is not made here
				faults = append(faults, e.String())
			}
		}
		return c
	}
	return read(OuterFile, p.Text), read(InnerFile, p.InnerText), faults
}

func folderWithKeys(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, KeyFile), conf.NewKeyFile(), 0o600), os.WriteFile(filepath.Join(dir, ReverseKeyFile), NewReverseKey(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Both sides have one meeting place, one name and one key, and only the inner one knows the server.
func TestBothSidesAgree(t *testing.T) {
	dir := folderWithKeys(t)
	for _, test := range []struct{ behind, front, hosts, name, meeting string }{
		{"echo", "localhost:8000/echo", "", "ws://localhost:8000/echo", "ws://localhost:8000/kzfast/tunnel"},
		{"mqtt://10.0.0.9", "gw.example.com", "", "pipe://mqtt", "wss://gw.example.com/kzfast/tunnel"},
		{"tcp://127.0.0.1:8000", "ws://gw.example.com:8000", "", "pipe://server", "ws://gw.example.com:8000/kzfast/tunnel"},
		{"ws://10.0.0.9/feed?a=1&b=2", "ws://[fd00::1]/chat", "", "ws://[fd00::1]/chat", "ws://[fd00::1]/kzfast/tunnel"},
		{"ws://10.0.0.9/", "gw.example.com", "gw1.example.com gw2.example.com", "wss://gw.example.com/", "wss://gw.example.com/kzfast/tunnel"},
		{"http://10.0.0.9/", "gw.example.com/shop/", "gw1.example.com gw2.example.com", "https://gw.example.com/shop/", "wss://gw.example.com/kzfast/tunnel"},
	} {
		p := new(Plan)
		if err := errors.Join(p.Behind(test.behind), p.BehindFirewall("Yes"), p.Front(test.front), p.Certificate(""), p.Pages(""), p.Hosts(test.hosts)); err != nil {
			t.Errorf("%+v: %v", test, err)
			continue
		}
		if p.Reversed() != test.name || p.Meeting() != test.meeting {
			t.Errorf("%+v: %s at %s", test, p.Reversed(), p.Meeting())
		}
		outer, inner, faults := bothSides(t, dir, p)
		if len(faults) > 0 || len(outer.Meetings) != 1 || len(inner.Meetings) != 1 {
			t.Errorf("%+v: %q", test, faults)
			continue
		}
		a, b := outer.Meetings[0].Names[0], inner.Meetings[0].Names[0]
		if a.Pipe != b.Pipe || len(a.Keys) != 1 || len(b.Keys) != 1 || outer.Meetings[0].Service == nil || inner.Meetings[0].Service != nil {
			t.Errorf("%+v: outside %+v, inside %+v", test, a, b)
		}
		if text, _ := p.Text(); strings.Contains(text, "10.0.0.9") {
			t.Errorf("%+v: the outer gateway knows the server:\n%s", test, text)
		}
	}
}

func TestWrongAnswersWithFirewall(t *testing.T) {
	p := new(Plan)
	if err := p.BehindFirewall("perhaps"); err == nil || p.Firewall {
		t.Errorf("perhaps: %v", err)
	}
	if err := errors.Join(p.Behind("echo"), p.Front("gw.example.com/kzfast/tunnel"), p.BehindFirewall("y"), p.Front("gw.example.com/kzfast/tunnels")); err != nil {
		t.Error(err)
	}
	if err := p.Front("gw.example.com/kzfast/tunnel"); err == nil || !strings.Contains(err.Error(), "another path") {
		t.Errorf("clients at the meeting place: %v", err)
	}
}

// The inner gateway gets what it needs to trust the outer one, and never a private key.
func TestInnerTrust(t *testing.T) {
	dir := t.TempDir()
	store, authority, err := certs.Make(time.Now().AddDate(1, 0, 0), "gw.example.com")
	if err != nil {
		t.Fatal(err)
	}
	whole := filepath.Join(dir, "whole.pem")
	if err := os.WriteFile(whole, append(store, authority...), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ front, certificate, want string }{
		{"ws://gw.example.com", "", ""},
		{"wss://gw.example.com", "", ""},
		{"wss://localhost:8443", "", "localhost-ca.pem"},
		{"wss://gw.example.com", whole, trustedFile},
	} {
		p := &Plan{Firewall: true}
		if err := errors.Join(p.Behind("echo"), p.Front(test.front), p.Certificate(test.certificate)); err != nil {
			t.Fatal(err)
		}
		text, err := p.InnerText()
		if err != nil || p.TrustedFile() != test.want || strings.Contains(text, "<truststore>") != (test.want != "") {
			t.Errorf("%+v: trusts %q, %v:\n%s", test, p.TrustedFile(), err, text)
		}
		if got := p.Trusted(); bytes.Contains(got, []byte("PRIVATE")) || (got != nil) != (test.certificate != "") {
			t.Errorf("%+v: trusts\n%s", test, got)
		}
	}
}

// FuzzPlanWithFirewall requires that answers which are accepted come to two configurations which are, too.
func FuzzPlanWithFirewall(f *testing.F) {
	f.Add("echo", "localhost:8000", "")
	f.Add("ws://127.0.0.1:3000/feed?a=1&b=2", "wss://Bücher.example/a%C3%BC", "gw1.example.com, gw2.example.com")
	f.Add("http://127.0.0.1:3000", "ws://[fd00::1]", "10.0.0.1 fd00::2")
	f.Add("mqtt", "ws://gw/kzfast/", "a b")
	dir := folderWithKeys(f)
	f.Fuzz(func(t *testing.T, behind, front, hosts string) {
		p := &Plan{Firewall: true}
		if p.Behind(behind) != nil || p.Front(front) != nil || p.Certificate("") != nil || p.Hosts(hosts) != nil {
			return
		}
		if _, _, faults := bothSides(t, dir, p); len(faults) > 0 {
			t.Errorf("behind %q, front %q, hosts %q:\n%s", behind, front, hosts, strings.Join(faults, "\n"))
		}
	})
}
