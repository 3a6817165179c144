package admin

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestDoctorShowsNoPassBesideAFaultOfTheSameSubject(t *testing.T) {
	backends, files := api.Finding{Member: "a", Check: "back ends"}, api.Finding{Member: "a", Check: "open files"}
	for _, check := range []string{"back end down", "back end slow", "back ends", "tunnel missing"} {
		for _, member := range []string{"a", "b"} {
			fault := api.Finding{Member: member, Check: check, Severity: api.Critical}
			if got := withoutContradicted([]api.Finding{backends, files, fault}); !slices.Equal(got, []api.Finding{files, fault}) {
				t.Errorf("%s at %s: %+v", check, member, got)
			}
		}
	}
	if got := withoutContradicted([]api.Finding{backends, files}); len(got) != 2 {
		t.Errorf("without faults: %+v", got)
	}
}
