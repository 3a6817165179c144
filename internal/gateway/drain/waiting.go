package drain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// A shutdown logs what it is waiting for after firstWaitReport, and then once per waitReportInterval.
	firstWaitReport    = time.Second
	waitReportInterval = 10 * time.Second
	// maxReportedGroups is the maximum number of session groups that the "shutdown waiting" log line lists.
	maxReportedGroups = 8
)

// reportWaiting logs what keeps a shutdown from finishing, until ctx ends.
func (d *Drainer) reportWaiting(ctx context.Context, deadline time.Time) {
	for tasks.Pause(ctx, firstWaitReport); time.Now().Before(deadline); tasks.Pause(ctx, waitReportInterval) {
		counts, err := session.CountGroups(ctx, d.target.Workers())
		if err != nil {
			return
		}
		d.o.Log.Info("shutdown waiting", "for", describeGroups(counts),
			"remaining", time.Until(deadline).Round(time.Second).String(),
			"kz:drain.timeout", d.target.Running().Config.Gateway.DrainTimeout.String())
	}
}

// describeGroups lists the largest groups of sessions, as in "2 TCP transfers (mqtt), 1 HTTP request (site)".
func describeGroups(counts map[session.Group]int) string {
	if len(counts) == 0 {
		return "connections that are closing"
	}
	groups := slices.SortedFunc(maps.Keys(counts), func(a, b session.Group) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Kind, b.Kind))
	})
	var parts []string
	var others int
	for i, g := range groups {
		if i < maxReportedGroups {
			parts = append(parts, fmt.Sprintf("%s (%s)", quantity(counts[g], g.Kind), g.Service))
		} else {
			others += counts[g]
		}
	}
	if others > 0 {
		parts = append(parts, quantity(others, "other session"))
	}
	return strings.Join(parts, ", ")
}

func quantity(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
