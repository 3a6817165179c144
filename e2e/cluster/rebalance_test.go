//go:build linux

package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// publicService renders a service at the address that all members share.
func publicService(kind, scheme, connect string) string {
	return "<service><name>" + kind + "</name><accept>" + scheme + "://{balancer}/chat/</accept>" + connect +
		"<type>" + kind + "</type>" + harness.Options(scheme+".bind", "{ip}:{port}") + "</service>"
}

func TestKickWithCodeAndRate(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	backend := harness.WSBackend(t, r.Network+".9", quietBackend)
	r.RunEach(func(i int) string {
		scheme := []string{"ws", "http"}[i]
		return publicService([]string{"proxy", "http.proxy"}[i], scheme, "<connect>"+scheme+"://"+backend.Addr+"/</connect>")
	})
	turn, m := 0, r.Members[0]
	a := newAudience(t, 40, harness.Plain, "ws://"+r.Authority()+"/chat/", func(map[string]int) string { turn++; return r.Members[turn%2].Addr() })
	m.WantSaid("sessions --limit 1", "of 40")
	began := time.Now()
	said := m.Command("kick", "--yes", "--max", "30", "--code", "1012", "--rate", "10", "type~proxy")
	if took := time.Since(began); took < 2*time.Second || !strings.Contains(said, "30 sessions closed") {
		t.Errorf("after %v: %s", took, said)
	}
	a.await(t, "30 clients closed once each with 1012", func(s audienceState) bool {
		return s.connected == 40 && s.codes[1012] == 30 && len(s.closes) == 30
	})
	m.Command("kick", "--yes", "--max", "1", "type~proxy")
	a.await(t, "1000 by default", func(s audienceState) bool { return s.codes[1000] == 1 })
}
