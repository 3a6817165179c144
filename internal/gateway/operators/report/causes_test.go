package report

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestFiltersKnowEveryGatewayCause(t *testing.T) {
	for _, cause := range gatewayCauses {
		if cause != "" && !slices.Contains(api.Causes, cause) {
			t.Errorf("api.Causes lacks %q", cause)
		}
	}
}
