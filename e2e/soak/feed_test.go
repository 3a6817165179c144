//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// drillFeed kills members of three that hear one feed, ten times, and starts each again at once. Half of the clients read
// event streams, the others WebSockets that ask for places.
func drillFeed(t *testing.T, r *report) {
	for _, load := range []struct {
		clients     int
		pause, rest time.Duration
	}{
		{5000, time.Second / 50, 200 * time.Millisecond},
		{200, time.Second / 1000, 0},
	} {
		for _, late := range []time.Duration{0, 300 * time.Millisecond} {
			name := fmt.Sprintf("%d clients, %d messages a second", size(load.clients), time.Second/load.pause)
			if late > 0 {
				name += fmt.Sprintf(", one member %v late", late)
			}
			r.part(t, name, func(t *testing.T) {
				f := backend.NewFeedRig(t, load.pause, late)
				f.Rest = load.rest
				all := f.Follow(size(load.clients), func() {
					for i := range rounds(10) {
						f.Kills(f.Members[i%len(f.Members)])
						f.AllHear()
					}
				})
				r.say("%s: %v", name, all)
				r.goal(name+": lost", all.Lost+all.Strange == 0, harness.Itoa(all.Lost+all.Strange), "0")
				r.goal("doubled or out of order", all.Doubled == 0, harness.Itoa(all.Doubled), "0")
				share := 100 * float64(all.Gaps) / float64(max(all.Returns, 1))
				r.goal("told of a gap, of those that came back", share <= 1, fmt.Sprintf("%.2f %%", share), "1 %")
				r.fact("came back; messages heard", fmt.Sprintf("%d; %d", all.Returns, all.Heard))
			})
		}
	}
}
