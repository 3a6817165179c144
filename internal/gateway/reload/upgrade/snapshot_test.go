package upgrade

import (
	"bytes"
	"encoding/gob"
	"strings"
	"testing"

	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
)

// The summary comes before any socket is touched, so the old process can take its clients back.
func TestSnapshotOfAnOlderReleaseIsRefused(t *testing.T) {
	const remedy = "needs release 1.9.0 or later on both sides; drain the member, and restart it"
	for _, c := range []struct {
		release   string
		format    int
		isRefused bool
	}{{"1.9.0", 5, false}, {"1.8.0", 5, true}, {"1.4.0", 4, true}, {"dev", 1, true}} {
		var b bytes.Buffer
		if err := gob.NewEncoder(&b).Encode(&wire.State{Release: c.release, Format: c.format}); err != nil {
			t.Fatal(err)
		}
		_, err := Summarize(b.Bytes(), false, "2.0.0")
		if (err != nil) != c.isRefused || err != nil && !strings.Contains(err.Error(), remedy) {
			t.Errorf("release %s, version %d: got %v, want a refusal: %t", c.release, c.format, err, c.isRefused)
		}
	}
}
