package outcomes

import (
	"net/http"
	"net/netip"
	"testing"
	"time"
)

func TestReportNamesTheLimitOfTheLatestFailures(t *testing.T) {
	var r Recorder
	for second, step := range []struct {
		status int
		limit  Limit
	}{
		{http.StatusServiceUnavailable, MaximumLimit},
		{http.StatusBadGateway, NoLimit},
		{http.StatusServiceUnavailable, RateLimit},
		{http.StatusOK, NoLimit},
	} {
		now := at(0).Add(time.Duration(second) * Tick)
		r.NoteLimit(step.limit)
		r.Respond(netip.IPv6Loopback, step.status)
		b, _ := AppendReport(nil, Report{Estimates: []Keyed[Estimate]{{Key: 1, Value: r.Settle(now)}}}, 1000, now)
		if got := ParseReport(b, now).Estimates[0].Value.Limit; got != step.limit {
			t.Errorf("after status %d, the report has the limit %d, want %d", step.status, got, step.limit)
		}
	}
}
