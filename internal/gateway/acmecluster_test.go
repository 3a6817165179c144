package gateway

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func acmeMember(t *testing.T, settings string) string {
	const ip = "127.0.0.1"
	return fmt.Sprintf(`<cluster><name>c</name><accept>tcp://%s</accept><connect>tcp://%s</connect>%s</cluster>
<service><name>echo</name><accept>wss://gw.example.com/</accept><type>echo</type><accept-options><wss.bind>%s</wss.bind></accept-options></service>
<security><kz:acme><kz:directory>%s</kz:directory></kz:acme></security>`, freeport.At(t, ip), freeport.At(t, ip), settings, freeport.At(t, ip), nowhere)
}

func TestNotReadyWhileAMemberMayHaveTheCertificate(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g := testkit.Must(New(load(t, acmeMember(t, "<kz:key-file>"+key+"</kz:key-file>")), Options{Logger: testLogger(t)}))
	g.acme.Hear("other", acme.Unheard)
	if err := g.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer stopGateway(t, g)
	ready := g.views().Condition.Ready
	if err := ready(netip.Addr{}); err == nil || !strings.Contains(err.Error(), "certificate of gw.example.com") {
		t.Errorf("readiness before the other member has responded: %v", err)
	}
	g.acme.Hear("other", []byte("{}"))
	eventually(t, "readiness for the CA's challenge", func() bool { return ready(netip.Addr{}) == nil })
	if found := g.stores.Check(t.Context()); len(found) != 1 || found[0].Severity != api.Critical || !strings.Contains(found[0].Text, "none for gw.example.com") {
		t.Errorf("doctor's check of certificates finds %+v", found)
	}
}

func TestClusterWithoutAKeySaysThatItSharesNoCertificates(t *testing.T) {
	t.Parallel()
	log := new(testkit.Log)
	g := startWith(t, log, acmeMember(t, ""))
	for _, text := range []string{log.String(), fmt.Sprint(g.stores.Check(t.Context()))} {
		if !strings.Contains(text, trust.NotShared) {
			t.Errorf("no warning in: %s", text)
		}
	}
	if state, err := g.acme.State(), g.views().Condition.Ready(netip.Addr{}); string(state) != "{}" || err != nil {
		t.Errorf("advertises %s, readiness %v", state, err)
	}
}
