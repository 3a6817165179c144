//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// drillSlow: a broadcast says 1 MB a second; 300 of 320 subscribers do
// not read, the others must get every byte.
func drillSlow(t *testing.T, r *report) {
	const (
		quick     = 20
		perSecond = 32 // messages of 32 KiB
		messages  = 20 * perSecond
		enough    = 1 << 30 // the drill ends here: the machine may have other users
	)
	slow := size(300)
	rig := harness.NewRig(t, 1)
	st := backend.NewStation(t, rig.Network+".240")
	m := rig.Run(0, backend.BroadcastOf("/news", "tcp://"+st.Addr))
	st.Heard(1)
	for range slow {
		m.Connect(t, "/news")
	}
	var all harness.Tally
	for i := range messages {
		all.Add(harness.Part(i))
	}
	results := make(chan error, quick)
	for range quick {
		c := m.Connect(t, "/news")
		go func() { results <- c.Hear(all) }()
	}
	before, highest := m.Resident(), m.Peak()
	tick := time.NewTicker(time.Second / perSecond)
	defer tick.Stop()
	said := 0
	for ; said < messages && m.Resident()-before < enough; said++ {
		<-tick.C
		st.Say(harness.Part(said))
	}
	grown := highest() - before
	r.goal(fmt.Sprintf("memory for %d subscribers that do not read %d MB", slow, said*harness.Chunk/1e6), grown <= 100e6, fmt.Sprintf("%d MB", grown/1e6), "100 MB")
	if said < messages {
		r.say("ended after %d MB", said*harness.Chunk/1e6)
		return // the others wait for what is never said
	}
	whole := 0
	for range quick {
		if err := <-results; err != nil {
			r.say("a subscriber that reads: %v", err)
		} else {
			whole++
		}
	}
	r.goal("of 20 that read, got every byte", whole == quick, harness.Itoa(whole), harness.Itoa(quick))
}
