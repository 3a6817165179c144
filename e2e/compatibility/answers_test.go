//go:build linux

package compatibility

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// asked is what scripts ask a gateway: commands, and paths of the API.
var asked = []string{
	"/api/v1/sessions", "/api/v1/cluster", "/api/v1/services", "/api/v1/balancer", "/api/v1/events", "/api/v1/refusals", "/api/v1/alarms",
	"/api/v1/config", "/api/v1/certificates", "/api/v1/timeseries?figure=files", "/api/v1/levels", "/api/v1/jmx?sessions=1",
	"/health", "/ready?verbose", "/version",
	"sessions -o json", "sessions --csv", "members -o json", "services -o json", "balancer -o json", "balancer {balancer} -o json",
	"events -o json", "refusals -o json", "alarms -o json", "config -o json", "config diff -o json", "loglevel -o json", "top -o json",
	"reload --dry-run -o json", "healthcheck --ready -o json",
	// These change something, and so are the last.
	"drain --member member-2 -o json", "undrain --member member-2 -o json", "services restart echo -o json",
	"kick service=nothing --yes", "kick service=news --yes -o json",
}

// Scripts find in the answers of this tree what they find in those of the latest release: every field of
// JSON, the columns of CSV in their order, and the exit status.
func TestReleasesAnswers(t *testing.T) {
	t.Parallel()
	prepare := func(program string) *scenario.Scene {
		s := scenario.NewScene(t, program)
		s.Clients()
		s.Logins()
		s.Secure()
		s.BackEnds()
		s.Offences()
		s.Operators()
		return s
	}
	before := prepare(harness.Latest.Program(t))
	now, end := prepare(harness.Kzfast(t)), harness.Deadline()
	for _, question := range asked {
		was := before.Answer(question)
		var lost []string
		harness.Holds(time.Until(end), func() bool { // some things take a moment until they are known
			is := now.Answer(question)
			lost = slices.DeleteFunc(slices.Sorted(maps.Keys(was)), func(field string) bool { return is[field] })
			return len(lost) == 0
		})
		if len(lost) > 0 {
			t.Errorf("%s: the answer has no more %s", question, strings.Join(lost, ", "))
		}
	}
}
