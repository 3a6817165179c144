//go:build linux

package backends

import (
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// An exception widens the tolerance where the manual allows pacing to cost clients.
type exception struct {
	name     string
	when     scenario.Pattern
	failures int           // in percent of the clients
	wait     time.Duration // on average
}

var mayBeWorse = []exception{
	{
		// backend-connections.md: to the limit on handshakes, "a slowdown in which most clients fail and retry" looks like an overload.
		name:     "slowdown-looks-like-overload",
		when:     "client=websocket,forwarded-websocket,mixed behavior=all-retry traffic!=sparse workers=parallel latency=drifting",
		failures: 15,
		wait:     1500 * time.Millisecond,
	},
	{
		// The same sentence covers a freeze, after which the responses come later than any client waits.
		name:     "freeze-looks-like-overload",
		when:     "client=websocket,forwarded-websocket,mixed behavior=all-retry traffic!=sparse workers=parallel latency!=drifting illness=freezes",
		failures: 6,
	},
	{
		// load-balancing.md: the rate limits "new connections per second", also those that the control's kernel repeats for free.
		name:     "redials-count-against-rate",
		when:     "illness=freezes listen-queue=short traffic!=sparse limit=rate",
		failures: 5,
		wait:     3 * time.Second,
	},
	{
		// backend-connections.md: once a frozen address is marked down, "those that have no other address get 503".
		name:     "down-at-its-rate",
		when:     "illness=freezes listen-queue=short traffic!=sparse limit=rate replicas=one",
		failures: 25,
	},
	{
		// backend-connections.md: "The clients of a frozen address go to the others, and can overload those too".
		name: "freeze-spreads-overload",
		when: "illness=freezes listen-queue=short replicas=round-robin workers=pooled traffic=surge behavior=all-retry " +
			"client=get,post,mixed,tcp limit=none,handshakes",
		failures: 15,
		wait:     1500 * time.Millisecond,
	},
	{
		// backend-connections.md: "Clients that leave their address take any with room, including one that fails fast".
		name:     "overflow-to-failing-backend",
		when:     "client=tcp replicas=round-robin illness=fails-fast traffic=surge workers=serial listen-queue=short",
		failures: 12,
	},
}

// exceptions returns the entries of mayBeWorse that match the plan.
func (p *plan) exceptions() (list []exception) {
	for _, e := range mayBeWorse {
		if e.when.Matches(p.Values) {
			list = append(list, e)
		}
	}
	return list
}

// widenedBy returns t with the bounds of the exceptions added.
func (t tolerance) widenedBy(exceptions []exception) tolerance {
	for _, e := range exceptions {
		t.failures += e.failures
		t.extraWait += e.wait
	}
	return t
}

// recordExceptions records the exceptions on which a comparison has relied.
func recordExceptions(o *scenario.Outcome, p *plan, c comparison) {
	if c.drainedOut > 0 {
		o.Excuse("queued-when-all-drained")
	}
	if c.tooSoon > 0 {
		o.Excuse("refused-before-recovery")
	}
	if c.hasLighterControl() && c.excessWait() > 0 {
		o.Excuse("control-sheds-load")
	}
	c.allowed = p.tolerance()
	if c.failsMore() || c.waitsLonger() {
		for _, e := range p.exceptions() {
			o.Excuse(e.name)
		}
	}
}
