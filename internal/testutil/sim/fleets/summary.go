//go:build linux

package fleets

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// measures are the rows of the table that sums up a fleet. Each is given the clients that the application wants.
var measures = []struct {
	name  string
	value func(clients []*client) any
}{
	{"clients", func(all []*client) any { return len(all) }},
	{"  in at the first attempt", counting((*client).isInAtFirstAttempt)},
	{"  never in", counting(func(c *client) bool { return c.firstServer == nil })},
	{"  relayed", counting(func(c *client) bool { return c.isRelayed })},
	{"wait, p50", waitQuantile(0.50)},
	{"wait, p90", waitQuantile(0.90)},
	{"wait, p99", waitQuantile(0.99)},
	{"residents", counting(func(c *client) bool { return c.role == resident })},
	{"  offline for long", counting(func(c *client) bool { return c.role == resident && c.offline > maxOffline })},
	{"  offline at the end", counting(func(c *client) bool { return c.role == resident && c.isStranded })},
	{"  reconnects", func(all []*client) any { return movesBetween(all, 0, time.Hour) }},
}

// summary returns the lines of a table of all measures. control may be nil.
func summary(subject, control *fleet) []string {
	const row = "%-26s %10v %10v"
	lines := []string{fmt.Sprintf(row, "", "subject", "control")}
	for _, m := range measures {
		var controlValue any = "-"
		if control != nil {
			controlValue = m.value(control.wantedClients())
		}
		lines = append(lines, fmt.Sprintf(row, m.name, m.value(subject.wantedClients()), controlValue))
	}
	return lines
}

func (f *fleet) wantedClients() []*client {
	return only(f.clients, func(c *client) bool { return c.role != rejected })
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

func (c *client) isInAtFirstAttempt() bool { return c.attempts[0].server != nil }

func (c *client) hasFailedFirst() bool { return len(c.attempts) > 0 && c.attempts[0].isFailure }

// String tells the story of the client's last attempts.
func (c *client) String() string {
	const maxTold = 4
	var told []string
	for _, a := range c.attempts[max(len(c.attempts)-maxTold, 0):] {
		told = append(told, a.String())
	}
	story := fmt.Sprintf("%s, with %d attempts: %s", c.name, len(c.attempts), strings.Join(told, ", "))
	if previous := c.previousVisit(); previous != nil {
		story += fmt.Sprintf("; its previous visit ended with an attempt %v", previous.latest())
	}
	return story
}

func (a *attempt) String() string {
	s := fmt.Sprint("at ", a.began.Round(time.Millisecond))
	if a.entry != nil {
		s += " through " + a.entry.name
	}
	if a.server == nil {
		return s + " in vain"
	}
	if a.home != nil && a.home != a.server {
		return fmt.Sprintf("%s to %s instead of %s", s, a.server.name, a.home.name)
	}
	return s + " to " + a.server.name
}
