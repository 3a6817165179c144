//go:build linux

package backends

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// passes plays a scenario, which must have no finding.
func passes(t *testing.T, text string) {
	t.Helper()
	kernel.Need(t)
	_, s, err := scenario.Parse([]scenario.Family{Family}, text)
	if err != nil {
		t.Fatal(err)
	}
	for _, finding := range run(s).Findings {
		t.Errorf("%s: %+v", text, finding)
	}
}

func TestPacingSendsNoMoreClientsToABackendThatFailsFast(t *testing.T) {
	for _, policy := range []string{"round-robin", "least-connections"} {
		passes(t, "backends 641303155 client=post traffic=surge workers=serial latency=random listen-queue=short "+
			"illness=fails-fast resend=status option=buffer replicas="+policy)
	}
}

func TestPacingKeepsNoClientOfAFrozenPrimaryFromItsStandby(t *testing.T) {
	passes(t, "backends 1 client=get traffic=surge behavior=all-retry "+
		"listen-queue=short illness=freezes replicas=in-order limit=maximum")
}

func TestStickyResumableHandshakeMovesWhenItsBackendDies(t *testing.T) {
	passes(t, "backends 932238068 client=forwarded-websocket traffic=steady replicas=hash illness=restarts session=grace")
}

func TestHeldUserOfAServiceWithHandoverWaitsForItsOwnBackend(t *testing.T) {
	passes(t, "backends 211511649 client=forwarded-websocket replicas=round-robin session=handover hold=on cookie=kept-by-drains deploy=together")
}

// Without the maximum, this scenario has the fault that known.txt lists as frozen-primary.
func TestFrozenPrimaryWithAMaximumCollectsNoBacklogOfTCPClients(t *testing.T) {
	passes(t, "backends 425696526 client=tcp behavior=all-retry traffic=surge replicas=in-order workers=pooled latency=bimodal "+
		"listen-queue=short option=tls illness=freezes event=drain deploy=rolling limit=maximum")
}
