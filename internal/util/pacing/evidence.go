package pacing

import (
	"math"
	"net/netip"
	"slices"
	"time"
)

const (
	// minPatience is how long a client must have waited for its departure to count.
	minPatience = 750 * time.Millisecond
	// minDepartures within about departureWindow are more than chance.
	minDepartures, departureWindow = 8, 5 * time.Second
	// sampleEvery is the number of departures for each handshake that is kept open to measure the latency.
	sampleEvery = 16
	// maxSources is the number of addresses up to which departures concern only those addresses.
	maxSources = 4

	// The target delay begins at minTarget above the usual latency, and grows by 1 s in targetGrowth seconds.
	minTarget, targetGrowth = 250 * time.Millisecond, 20
	// usualWindow is how long the usual latency takes to follow a server that has become slower for good.
	usualWindow = 5 * time.Minute
)

// An evidence decides whether a server is failing its clients because it has too many handshakes. Clients must be giving
// up, and its latency must have multiplied. Anyone can fake the first, but only a queue explains both: logins that are
// slow in parallel keep their latency, and handshakes that hang have none.
type evidence struct {
	mean       time.Duration // latency of the latest responses; 0 before the first
	latest     time.Duration
	usual      time.Duration // the lowest mean since provenAt
	answeredAt time.Time
	provenAt   time.Time

	departures fadingCount
	unsampled  int
	patience   time.Duration // the mean wait of the latest clients that gave up
	sources    []source      // of those clients; one more than maxSources stands for all
}

type source struct {
	network netip.Prefix
	since   time.Time
}

func (e *evidence) addResponse(now time.Time, took time.Duration) {
	gap := min(now.Sub(e.answeredAt), time.Second)
	if e.answeredAt = now; e.mean == 0 {
		e.mean, e.usual = took, took
	}
	weight := max(1.0/16, gap.Seconds()/2)
	if took < e.mean/8 && e.latest < e.mean/8 { // the queue is gone
		weight = 0.5
	}
	e.mean, e.latest = blend(e.mean, took, weight), took
	e.usual = min(e.mean, blend(e.usual, e.mean, gap.Seconds()/usualWindow.Seconds()))
}

// addDeparture counts a client that has given up, and reports whether its handshake is one of the sample.
func (e *evidence) addDeparture(now time.Time, client netip.Addr, waited time.Duration) (isSample bool) {
	if waited < minPatience {
		return false
	}
	n := e.departures.add(now, departureWindow)
	e.patience = blend(e.patience, waited, 1/n)
	if !e.concerns(client) {
		e.sources = append(e.sources, source{networkOf(client), now})
	}
	if n < minDepartures {
		e.unsampled = 0
		return false
	}
	e.unsampled++
	return e.unsampled%sampleEvery == 1
}

// TimedOut counts a client that has waited in vain for a place as one that has given up.
func (s *Handshakes) TimedOut(client netip.Addr, waited time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.evidence.addDeparture(now, client, waited)
	s.judge(now)
}

func (e *evidence) forgetOldClients(now time.Time) {
	e.sources = slices.DeleteFunc(e.sources, func(s source) bool { return now.Sub(s.since) > departureWindow })
}

// concerns reports whether client may be one of those that give up and retry. An outsider can thus slow only itself.
func (e *evidence) concerns(client netip.Addr) bool {
	return len(e.sources) > maxSources || slices.ContainsFunc(e.sources, func(s source) bool { return s.network == networkOf(client) })
}

func networkOf(client netip.Addr) netip.Prefix {
	client = client.Unmap()
	network, _ := client.Prefix(min(client.BitLen(), 64))
	return network
}

// judge reports whether the server is overloaded, and the delay to aim for. One rise of the latency counts once.
func (e *evidence) judge(now time.Time) (target time.Duration, isOverloaded bool) {
	hasRisen := e.mean >= 2*e.usual+minTarget && e.mean >= e.patience/4 && now.Sub(e.answeredAt) < departureWindow
	if !hasRisen || e.departures.at(now, departureWindow) < minDepartures {
		return 0, false
	}
	target = min(e.usual*3/2+minTarget, e.patience*3/4)
	e.usual, e.provenAt = e.mean, now
	return target, true
}

func blend(mean, sample time.Duration, weight float64) time.Duration {
	return mean + time.Duration(weight*float64(sample-mean))
}

// A fadingCount approximates the number of events within a window of time.
type fadingCount struct {
	n    float64
	last time.Time
}

func (c *fadingCount) at(now time.Time, window time.Duration) float64 {
	return c.n * math.Exp(-now.Sub(c.last).Seconds()/window.Seconds())
}

func (c *fadingCount) add(now time.Time, window time.Duration) float64 {
	c.n, c.last = c.at(now, window)+1, now
	return c.n
}
