//go:build linux

package fleets

import (
	"fmt"
	"slices"
	"time"
)

// promptWait is the longest wait of a client that has met no obstacle.
const promptWait = 100 * time.Millisecond

// measures are the rows of the table that compares two fleets. Each is given the clients that the application wants.
var measures = []struct {
	name  string
	value func(clients []*client) any
}{
	{"clients", func(all []*client) any { return len(all) }},
	{"  in at the first attempt", counting((*client).isInAtFirstAttempt)},
	{"  in within four attempts", counting(func(c *client) bool { return c.firstServer != nil && c.attempts <= 4 })},
	{"  never in", counting(func(c *client) bool { return c.firstServer == nil })},
	{"  relayed", counting(func(c *client) bool { return c.isRelayed })},
	{"wait, p50", waitQuantile(0.50)},
	{"wait, p90", waitQuantile(0.90)},
	{"wait, p99", waitQuantile(0.99)},
	{"residents", counting(func(c *client) bool { return c.isResident })},
	{"  offline for long", counting(func(c *client) bool { return c.isResident && c.offline > maxOffline })},
	{"  offline at the end", counting(func(c *client) bool { return c.isResident && c.isStranded })},
	{"  reconnects", func(all []*client) any { return movesBetween(all, 0, time.Hour) }},
}

// summary returns the lines of a table of all measures.
func summary(control, subject *fleet) []string {
	const row = "%-26s %10v %10v"
	isWanted := func(c *client) bool { return !c.isRejected }
	left, right := only(control.clients, isWanted), only(subject.clients, isWanted)
	lines := []string{fmt.Sprintf(row, "", "control", "cluster")}
	for _, m := range measures {
		lines = append(lines, fmt.Sprintf(row, m.name, m.value(left), m.value(right)))
	}
	return lines
}

func counting(matches func(*client) bool) func([]*client) any {
	return func(clients []*client) any { return count(clients, matches) }
}

// waitQuantile measures the wait for the first response. A client that never got one counts with all its patience.
func waitQuantile(q float64) func([]*client) any {
	return func(clients []*client) any {
		waits := make([]time.Duration, len(clients))
		for i, c := range clients {
			if waits[i] = c.wait; c.firstServer == nil {
				waits[i] = patience
			}
		}
		slices.Sort(waits)
		return waits[int(q*float64(len(waits)))].Round(time.Millisecond)
	}
}

func (c *client) isInAtFirstAttempt() bool { return c.firstServer != nil && c.attempts == 1 }

func (c *client) isPrompt() bool { return c.isInAtFirstAttempt() && c.wait <= promptWait }

// String tells the client's story.
func (c *client) String() string {
	s := fmt.Sprintf("%s, which reached %s at %v and ", c.name, c.entry.name, c.arrival.Round(time.Millisecond))
	if c.firstServer == nil {
		return s + fmt.Sprintf("gave up after %d attempts", c.attempts)
	}
	return s + fmt.Sprintf("was served by %s after %v, at attempt %d", c.firstServer.name, c.wait.Round(time.Millisecond), c.attempts)
}
