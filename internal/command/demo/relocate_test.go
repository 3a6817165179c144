package demo

import (
	"os"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestMembersOnOneAddress(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	list := placesOnOneAddress(1)
	r, err := newRoom("/bin/kzfast", list)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.remove() })
	for i, own := range []string{"127.0.0.1:8202", "127.0.0.1:8203"} {
		define := map[string]string{"GATEWAY_HOME": r.dir}
		for _, arg := range list[i].defines() {
			if name, value, ok := strings.Cut(arg, "="); ok {
				define[name] = value
			}
		}
		cfg, faults := conf.Load(r.path(list[i].File), conf.Options{Define: define})
		if cfg == nil {
			t.Fatalf("%s: %v", list[i].Name, faults)
		}
		for _, service := range []string{"echo", "count", "feed", "private", "SNMP Management"} {
			if got := cfg.Service(service).Accepts[0].Bind.Socket(); got != own {
				t.Errorf("%s accepts %s at %s, want %s", list[i].Name, service, got, own)
			}
		}
		for _, name := range []string{"index.html", "members.js"} {
			text, err := os.ReadFile(r.page(name))
			if s := string(text); err != nil || !strings.Contains(s, own) || strings.Contains(s, places[i].Host.String()) {
				t.Errorf("%s does not have %s at %s only: %v", name, list[i].Name, own, err)
			}
		}
	}
}
