package cli

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestAlarmsListsAllAndFailsForFaults(t *testing.T) {
	for severity, fails := range map[api.Severity]bool{api.Info: false, api.Warning: true, api.Critical: true} {
		response := api.List[api.Alarm]{Items: []api.Alarm{{Severity: api.Info, Text: "a spare host"}, {Severity: severity}}}
		var out strings.Builder
		g := &gateway{base: "http://gw/", http: &http.Client{Transport: answers{"alarms": response}}, ctx: t.Context()}
		err := listAlarms(&talk{gateway: g, out: &out}, nil)
		if (err != nil) != fails || !strings.Contains(out.String(), "a spare host") {
			t.Errorf("%s: error %v, output:\n%s", severity, err, out.String())
		}
	}
}
