package outcomes

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Reports of earlier releases are understood.
func TestRecorded(t *testing.T) {
	const onlyFailures = "a miss has only failures"
	recorded.Test(t, recorded.Format{Name: "outcome-report", Write: func() []byte {
		b, _ := AppendReport(nil, Report{
			Estimates: []Keyed[Estimate]{{Key: 1, Value: Estimate{
				Successes: 2, Failures: 3, Attempts: 4, LastSuccess: at(5), LastFailure: at(7), Known: 8, Unserved: 9, Recent: 10, Lost: 11,
				Streak: Streak{Failures: 12, Addresses: 13, First: at(6), Last: at(7)},
			}}},
			Misses:  []Keyed[Batch]{{Key: 14, Value: Batch{At: at(8), Failures: 15, Failed: 16}}},
			Blocked: []uint16{17},
		}, 1000, at(10))
		return b
	}, Read: func(b []byte) (any, error) { return ParseReport(b, at(10).UTC()), nil }, Other: map[string]string{
		"Misses.0.Value.Successes": onlyFailures, "Misses.0.Value.Rejections": onlyFailures, "Misses.0.Value.Succeeded": onlyFailures,
	}})
}
