package outcomes

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Reports of the latest release are understood.
func TestRecorded(t *testing.T) {
	const onlyFailures = "a miss has only failures"
	other := map[string]string{
		"Misses.0.Value.Successes": onlyFailures, "Misses.0.Value.Rejections": onlyFailures, "Misses.0.Value.Limit": onlyFailures,
	}
	recorded.Test(t, recorded.Format{Name: "outcome-report", Write: func() []byte {
		b, _ := AppendReport(nil, Report{
			Estimates: []Keyed[Estimate]{{Key: 1, Value: Estimate{Successes: 2, Failures: 3, Attempts: 4, Entered: 3, LastSuccess: at(5), LastFailure: at(7), Streak: 12, Limit: RateLimit}}},
			Misses:    []Keyed[Batch]{{Key: 14, Value: Batch{At: at(8), Failures: 15}}},
			Blocked:   []uint16{17},
		}, 1000, at(10))
		return b
	}, Read: func(b []byte) (any, error) { return ParseReport(b, at(10).UTC()), nil }, Other: other})
}
