package setup

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
)

func TestGraceReachesEveryProxy(t *testing.T) {
	t.Chdir(t.TempDir())
	if _, err := conf.MakeKeyFile(ReverseKeyFile); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		behind, grace string
		firewall      bool
		want          time.Duration
	}{
		{"http://a:1", "30s", false, 30 * time.Second},
		{"ws://a:1", " 1m30s ", false, 90 * time.Second},
		{"mqtt", "45", false, 45 * time.Second},
		{"http://a:1,/live=ws://b:2", "2 Minutes", false, 2 * time.Minute},
		{"ws://a:1", "30s", true, 30 * time.Second},
		{"http://a:1", "Off", false, 0},
		{"http://a:1", "0", false, 0},
	} {
		p := &Plan{Firewall: c.firewall}
		if err := cmp.Or(p.Behind(c.behind), p.Front("localhost:8000"), p.Grace(c.grace)); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		text, err := p.Text()
		if err != nil {
			t.Fatal(err)
		}
		cfg, faults := conf.Parse("member.xml", []byte(text), conf.Options{})
		if len(faults) > 0 {
			t.Fatalf("%+v: %s\n%s", c, faults, text)
		}
		for _, s := range cfg.Services {
			if got := s.ResumeOptions().Grace; got != c.want && len(s.Connects) > 0 {
				t.Errorf("%+v: service %s has %v", c, s.Name, got)
			}
		}
	}
}

func TestGraceThatDoesNotFit(t *testing.T) {
	for _, c := range []struct{ behind, grace, want string }{
		{"http://a:1", "soon", "not a duration"},
		{"http://a:1", "-5s", "not a duration"},
		{"echo", "30s", "needs a backend"},
	} {
		p := new(Plan)
		if err := cmp.Or(p.Behind(c.behind), p.Front("localhost:8000"), p.Grace(c.grace)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
