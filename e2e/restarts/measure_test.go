//go:build linux

package restarts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// A measure is a figure of a run. Less is better.
type measure struct {
	name string
	// Two runs of one program can differ by noise plus this share of the figure, so such a difference is no finding.
	noise, share float64
}

// The measures of every run. A story may record further ones.
var (
	// failedClients counts each new client that was not served, and each resident once for each outage that it has met.
	failedClients = measure{"failed clients", 2, 0.1}
	// droppedClients counts the TCP clients that were accepted, and then closed without a reply.
	droppedClients = measure{"dropped TCP clients", 2, 0.1}
	// longestWait is the longest time in seconds that a resident was without service, or a new client waited for it.
	longestWait = measure{"longest wait (s)", 1.5, 0.25}
	// lostSessions counts the users who have reached a backend that does not have their session.
	lostSessions = measure{"lost sessions", 1, 0.1}
	// stopTime is the longest time in seconds that a gateway took to stop or to drain.
	stopTime = measure{"stop (s)", 1.5, 0.1}
	// alarms counts the kinds of alarms that were raised.
	alarms = measure{"alarms", 1, 0}

	// These count the WebSockets that are open at the end. Chance decides where a client reconnects.
	fullestBackend = measure{"fullest backend", 2, 0.25}
	fullestGateway = measure{"fullest gateway", 2, 0.25}
	relayedClients = measure{"relayed clients", 2, 0.25}

	commonMeasures = []measure{
		failedClients, droppedClients, longestWait, lostSessions, stopTime, alarms, fullestBackend, fullestGateway, relayedClients,
	}
)

// An outcome has the figures of a run. It lacks those that do not apply.
type outcome map[measure]float64

// results has the outcomes of a story's runs.
type results map[contender][]outcome

func (r results) isComplete() bool {
	for _, runs := range r {
		if slices.ContainsFunc(runs, func(o outcome) bool { return o == nil }) {
			return false
		}
	}
	return true
}

// median returns the median of a measure in the runs of a contender, and whether any run has it.
func (r results) median(c contender, m measure) (float64, bool) {
	var figures []float64
	for _, o := range r[c] {
		if figure, ok := o[m]; ok {
			figures = append(figures, figure)
		}
	}
	if len(figures) == 0 {
		return 0, false
	}
	slices.Sort(figures)
	return figures[len(figures)/2], true
}

// measures returns the common measures, followed by those that only this story records.
func (r results) measures() []measure {
	own := make(map[measure]bool)
	for _, o := range r[workingTree] {
		for m := range o {
			if !slices.Contains(commonMeasures, m) {
				own[m] = true
			}
		}
	}
	byName := func(a, b measure) int { return strings.Compare(a.name, b.name) }
	return slices.Concat(commonMeasures, slices.SortedFunc(maps.Keys(own), byName))
}

// table returns the medians, with a row for each measure and a column for each contender.
func (r results) table(columns []contender) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "median of %d", len(r[workingTree]))
	for _, c := range columns {
		fmt.Fprintf(w, "\t%s", c.name)
	}
	for _, m := range r.measures() {
		fmt.Fprintf(w, "\n%s", m.name)
		for _, c := range columns {
			if figure, ok := r.median(c, m); ok {
				fmt.Fprintf(w, "\t%.3g", figure)
			} else {
				fmt.Fprint(w, "\t-")
			}
		}
	}
	w.Flush()
	return text.String()
}
