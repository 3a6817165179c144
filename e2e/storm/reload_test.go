//go:build linux

package storm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

//ci:must-run // a reload, an upgrade or a rollback loses no client that waits for one
func TestStormAcrossReload(t *testing.T) {
	stormAcross(t, func(s *site) {
		m := s.survivors[0]
		file := filepath.Join(s.rig.Dir, m.Name+".xml")
		changed := strings.Replace(string(harness.ReadFile(s.t, file)), "</type>", "</type>"+harness.Props("kz:request.header.set", "X-Reloaded: yes"), 1)
		if err := os.WriteFile(file, []byte(changed), 0o600); err != nil {
			s.t.Fatal(err)
		}
		s.reload(api.InPlace)
	})
}

//ci:must-run // a reload, an upgrade or a rollback loses no client that waits for one
func TestStormAcrossUpgrade(t *testing.T) {
	stormAcross(t, func(s *site) {
		s.survivors[0].ReplaceProgram()
		s.reload(api.Exec)
	})
}

//ci:slow
//ci:must-run // a reload, an upgrade or a rollback loses no client that waits for one
func TestStormAcrossRollback(t *testing.T) {
	harness.Latest.Program(t)
	stormAcross(t, (*site).rollBack)
}

func (s *site) rollBack() {
	s.t.Helper()
	s.survivors[0].Upgrade(harness.Kzfast(s.t), harness.Latest.Program(s.t))
}

func (s *site) reload(want api.ReloadMethod) {
	s.t.Helper()
	if got := s.survivors[0].ReloadReport().Method; got != want {
		s.t.Errorf("the reload's method is %q, want %q", got, want)
	}
}

// stormAcross runs an operation on the survivor while clients wait for the backend. Each of them must be served, or be told
// to retry.
func stormAcross(t *testing.T, operation func(*site)) {
	t.Parallel()
	for _, p := range serviceTypes {
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			c := cell{proxy: p, clients: smallStorm, backend: backendSpec{program: python, queue: 5, login: 20 * time.Millisecond}}
			c.midway, c.upgradable = operation, true
			o := c.run(t)
			t.Log(o)
			if !o.losesNoClient() {
				t.Errorf("want no failure but %q or %q, no missing client, and no closed bystander", errRetryAfter, errTryAgain)
			}
		})
	}
}
