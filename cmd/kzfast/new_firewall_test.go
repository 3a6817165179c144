//go:build linux

package main

import (
	"bufio"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/command/setup"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

func contentOf(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each side is told its files, and the check says nothing but that they fit.
func TestNewWithFirewall(t *testing.T) {
	own := filepath.Join(t.TempDir(), "gw.pem")
	store, _, err := certs.Make(time.Now().AddDate(1, 0, 0), "127.0.0.1")
	if err = errors.Join(err, os.WriteFile(own, store, 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ args, outside, inside, says string }{
		"alone":       {"", "outer.xml, reverse.key", "inner.xml, reverse.key", "ws://localhost:8000/kzfast/tunnel"},
		"broker":      {"--behind mqtt", "outer.xml, reverse.key", "inner.xml, reverse.key", "kzfast client ws://localhost:8000/mqtt"},
		"development": {"--behind wss://127.0.0.1:3000/ --front wss://localhost:8443", "outer.xml, reverse.key, localhost.pem", "inner.xml, reverse.key, localhost-ca.pem", "add the CA of wss://127.0.0.1:3000/"},
		"certificate": {"--behind http://127.0.0.1:3000/ --front https://127.0.0.1:8443 --certificate " + own, "outer.xml, reverse.key", "inner.xml, reverse.key, outer-trusted.pem", "does not trust"},
		"cluster":     {"--hosts 127.0.0.2,127.0.0.3", "outer.xml, reverse.key, cluster.key", "inner.xml, reverse.key", "-config outer.xml -D member=127.0.0.3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			out, err := output(newNew(), append(strings.Fields(test.args), "--firewall")...)
			for _, want := range []string{"connect: " + test.outside + "\n", "   " + test.inside + "\n", "kzfast -config inner.xml\n", test.says} {
				if err != nil || !strings.Contains(out, want) {
					t.Errorf("%v; no %q in\n%s", err, want, out)
				}
			}
			found := check.Files([]string{"outer.xml", "inner.xml"}, conf.Options{Strict: true}, false)
			if len(found) != 1 || !strings.Contains(found[0].String(), "info: matches") {
				t.Error(found)
			}
			if info, err := os.Stat("reverse.key"); err != nil || info.Mode().Perm()&0o007 != 0 {
				t.Errorf("the key: %v, %v", info, err)
			}
		})
	}
}

// Nothing is written over unless that is asked for, and the key never: gateways that run have it.
func TestNewWithFirewallKeepsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	if out, err := output(newNew(), "--firewall", "--front", "ws://gw.example.com"); err != nil || !strings.Contains(out, "not encrypted") {
		t.Fatal(err, out)
	}
	key, inner := contentOf(t, "reverse.key"), contentOf(t, "inner.xml")
	for file, want := range map[string]string{
		"outer.xml": "outer.xml exists", "other.xml": "inner.xml exists", "inner.xml": "another name", "-": "several files",
	} {
		if out, err := output(newNew(), "--firewall", file); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, %s; want %q", file, err, out, want)
		}
	}
	if exists(".", "other.xml") || contentOf(t, "inner.xml") != inner {
		t.Error("written in spite of a refusal")
	}
	if out, err := output(newNew(), "--firewall", "--force"); err != nil || contentOf(t, "inner.xml") == inner || contentOf(t, "reverse.key") != key {
		t.Errorf("with --force: %v, %s", err, out)
	}
}

// Somebody who types is asked about a firewall when there is a server. Answers from a pipe keep their order.
func TestNewAsksAboutFirewall(t *testing.T) {
	for _, test := range []struct {
		name, answers            string
		watched, asked, firewall bool
	}{
		{"yes", "redis\nwhat?\nyes\nlocalhost:9000\n\n\n", true, true, true},
		{"Enter", "redis\n\nlocalhost:9000\n\n\n", true, true, false},
		{"no server", "echo\nlocalhost:9000\n\n\n", true, false, false},
		{"pipe", "redis\nlocalhost:9000\n\n\nyes\n", false, false, false},
	} {
		var out strings.Builder
		told := false
		d := &dialog{in: bufio.NewReader(strings.NewReader(test.answers)), out: &out, watched: test.watched}
		d.firewall = func(is bool) error { told = is; return nil }
		p := new(setup.Plan)
		err := d.complete(p)
		if err != nil || p.Port() != "9000" || p.Firewall != test.firewall || told != test.firewall || strings.Contains(out.String(), "firewall") != test.asked {
			t.Errorf("%s: %v, firewall %v:\n%s", test.name, err, p.Firewall, out.String())
		}
	}
}
