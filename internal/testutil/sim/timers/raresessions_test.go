//go:build linux

package timers

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/sessions"
)

// TestRareSessions plays generated scenarios that have shown a fault in how a session ends.
func TestRareSessions(t *testing.T) {
	kernel.Need(t)
	for name, text := range map[string]string{
		"a shutdown does not wait for the answer to a mere FIN on a hop": "sessions 825110153 client=tcp backend=tcp path=hop " +
			"option=local-pings event=stop down=few replies=on backend-pace=pauses other=mute attempt=retry begins=at-once",
		"nor does a shutdown of the inner gateway of that hop": "sessions 825110153 client=tcp backend=tcp path=hop " +
			"option=local-pings event=stop down=few replies=on backend-pace=pauses other=mute attempt=retry begins=at-once " +
			"target=back",
		"an upgrade keeps a handover that waits for the end of a frame": "sessions 943991376 tls=on path=handover event=upgrade " +
			"up=large replies=on client-pace=pauses closer=backend other=mute begins=lost-syn frames=slow-frame heartbeats=on",
	} {
		t.Run(name, func(t *testing.T) {
			f, s, err := scenario.Parse([]scenario.Family{sessions.Family}, text)
			if err != nil {
				t.Fatal(err)
			}
			for _, finding := range f.Run(s).Findings {
				t.Errorf("%+v", finding)
			}
		})
	}
}
