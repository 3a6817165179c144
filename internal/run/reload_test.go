package run

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/reload/takeover"
)

// There is no gateway here that could be touched.
func TestReloadOnOtherSystemsIsRefusedFirst(t *testing.T) {
	r := newReloader(slog.New(slog.DiscardHandler), "test", nil)
	r.supported = false
	for _, dryRun := range []bool{false, true} {
		if err := r.replace(t.Context(), nil, request{dryRun: dryRun}, new(api.Reload)); !errors.Is(err, takeover.ErrUnsupported) {
			t.Errorf("dry run %t: %v", dryRun, err)
		}
	}
}
