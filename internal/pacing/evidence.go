package pacing

import (
	"math"
	"time"
)

const (
	// minClientTimeout is the shortest wait after which a client's disconnect counts as a timeout.
	minClientTimeout = 750 * time.Millisecond
	// Client timeouts are ignored as noise if there are fewer than minTimeouts within about timeoutWindow.
	minTimeouts, timeoutWindow = 8, 5 * time.Second
	// One in sampleEvery abandoned handshakes is kept open, to measure the latency.
	sampleEvery = 16
	// A server counts as serving nobody after unservedTime without a success, if unservedClients have timed out
	// meanwhile.
	unservedTime, unservedClients = 2 * time.Second, 32
	// A server counts as slow for everyone if the ratio of quickly served clients to timed-out clients is at most
	// quickShare. The threshold is not zero, because a few clients get through by chance if a backlog is served in
	// random order.
	quickShare = 1.0 / 16
	// Demand counts as a surge when clients time out at surgeFactor times the highest rate at which the server has
	// served them.
	surgeFactor = 1.5
	// minCollapse is how long most clients must keep timing out before handshakes are limited. A shorter period would
	// also be triggered by a frozen server that has just resumed.
	minCollapse = time.Second
	// If limiting handshakes has not helped, mass timeouts alone do not turn the limit on again for a while. That pause
	// doubles each time, from minPause to maxPause.
	minPause, maxPause = 5 * time.Second, 5 * time.Minute
	// minRise is the smallest increase in latency that is not ignored as jitter.
	minRise = 250 * time.Millisecond
	// baselineWindow is the time constant with which the baseline latency follows a server that has become permanently
	// slower.
	baselineWindow = 5 * time.Minute
	// latencyWeight is the minimum weight of a new response in the moving average of the latency.
	latencyWeight = 1.0 / 16
)

// An overloadDetector detects whether a server is failing its clients because it has too many handshakes.
//
// A rising latency with clients that time out is not enough proof. The latency of logins that run in parallel also
// varies and drifts, and some clients have short timeouts. A limit would then make the other clients fail too. So one
// of these signs is required as well:
//
//   - the order of the responses shows a queue (see [queueOrder]);
//   - the [backlog] keeps growing;
//   - the server has collapsed under a surge: most clients fail, however long they wait. A limit can then do little
//     harm.
type overloadDetector struct {
	// These fields describe all accepted handshakes, including abandoned ones.
	mean       time.Duration // the moving average of the latency; 0 before the first response
	baseline   time.Duration // the baseline latency: the lowest mean, which slowly follows a lasting rise
	answeredAt time.Time
	lateAt     time.Time // when the server last responded to a client that had left
	order      queueOrder
	backlog    backlog

	// These fields describe the clients that were served.
	served   decayingCount
	quick    decayingCount // the clients served at about the baseline latency
	peakRate float64       // the highest number of clients served per second
	servedAt time.Time

	// These fields describe the clients that timed out.
	timeouts      decayingCount
	clientTimeout time.Duration // the moving average of how long clients waited before they disconnected
	unserved      int           // the number of timeouts since servedAt
	unsampled     int

	waitTimes   *waitHistograms // nil until a client has waited for minClientTimeout
	collapsedAt time.Time       // zero unless the server seems to have collapsed
	pause       time.Duration
	pausedUntil time.Time
}

// addResponse counts an accepted handshake.
func (e *overloadDetector) addResponse(now time.Time, h *Handshake) {
	elapsed := now.Sub(h.began)
	e.addLatency(now, elapsed)
	e.order.add(now, h.began)
	if h.isAbandoned {
		e.lateAt = now
		return
	}
	e.peakRate = max(e.peakRate, e.served.add(now, timeoutWindow)/timeoutWindow.Seconds())
	e.servedAt, e.unserved = now, 0
	if !e.hasRisen(elapsed) {
		e.quick.add(now, timeoutWindow)
	}
	if elapsed >= minClientTimeout {
		e.waitTimesAt(now).addServed(elapsed)
	}
}

func (e *overloadDetector) addLatency(now time.Time, elapsed time.Duration) {
	gap := min(now.Sub(e.answeredAt), time.Second)
	if e.mean == 0 {
		e.mean, e.baseline = elapsed, elapsed
	}
	weight := max(latencyWeight, gap.Seconds()/2)
	e.mean, e.answeredAt = movingAverage(e.mean, elapsed, weight), now
	if !e.hasTimeoutRatio(now, 1) {
		e.baseline = movingAverage(e.baseline, e.mean, gap.Seconds()/baselineWindow.Seconds())
	}
	e.baseline = min(e.baseline, e.mean)
}

// addTimeout counts a client that has disconnected after waiting for waited. It reports whether the handshake should
// stay open, as a sample of the server's latency.
func (e *overloadDetector) addTimeout(now time.Time, waited time.Duration) (isSample bool) {
	n := e.timeouts.add(now, timeoutWindow)
	e.clientTimeout = movingAverage(e.clientTimeout, waited, 1/n)
	e.waitTimesAt(now).addTimedOut(waited)
	e.unserved++
	if n < minTimeouts {
		e.unsampled = 0
		return false
	}
	e.unsampled++
	return e.unsampled%sampleEvery == 1
}

func (e *overloadDetector) waitTimesAt(now time.Time) *waitHistograms {
	if e.waitTimes == nil {
		e.waitTimes = new(waitHistograms)
	}
	e.waitTimes.decay(now)
	return e.waitTimes
}

// isOverloaded reports whether handshakes to the server should be limited. isShedding says that clients also time out
// in the caller's own queue. longestWait returns how long the oldest client has waited so far.
func (e *overloadDetector) isOverloaded(now time.Time, isShedding bool, longestWait func() time.Duration) bool {
	if !e.isWasting(now) {
		e.collapsedAt = time.Time{}
		return false
	}
	if e.hasQueue(now) {
		return true
	}
	hasExcessDemand := isShedding || e.hasSurge(now)
	if !hasExcessDemand || now.Before(e.pausedUntil) || !e.hasCollapsed(now, longestWait) {
		e.collapsedAt = time.Time{}
		return false
	}
	if e.collapsedAt.IsZero() {
		e.collapsedAt = now
	}
	return now.Sub(e.collapsedAt) >= minCollapse
}

// isWasting reports whether the server has become slower, and does most of its work for clients that have already
// disconnected.
func (e *overloadDetector) isWasting(now time.Time) bool {
	return e.hasTimeoutRatio(now, 1) && now.Sub(e.lateAt) < timeoutWindow && e.hasRisen(e.mean)
}

func (e *overloadDetector) hasRisen(latency time.Duration) bool {
	return latency >= 2*e.baseline+minRise
}

func (e *overloadDetector) hasQueue(now time.Time) bool {
	isFallingBehind := e.backlog.keepsGrowing() && e.isSlowForAll(now)
	return isFallingBehind || e.order.showsQueue(now)
}

// isSlowForAll reports whether almost no client is served quickly. That distinguishes a backlog, which delays everyone,
// from a few slow requests.
func (e *overloadDetector) isSlowForAll(now time.Time) bool {
	return e.quick.at(now, timeoutWindow) <= quickShare*e.timeouts.at(now, timeoutWindow)
}

// hasSurge reports whether clients time out at well above the highest rate at which the server has served them. Only a
// burst or a retry storm causes that. A server recovers from a smaller overload without a limit.
func (e *overloadDetector) hasSurge(now time.Time) bool {
	return e.timeouts.at(now, timeoutWindow)/timeoutWindow.Seconds() >= surgeFactor*e.peakRate
}

// hasCollapsed reports whether most clients fail however long they wait. The server serves either no client, or only a
// few by chance, as happens with a long queue in random order.
func (e *overloadDetector) hasCollapsed(now time.Time, longestWait func() time.Duration) bool {
	servesByLuck := e.hasTimeoutRatio(now, 2) && e.isSlowForAll(now)
	if !servesByLuck && !e.servesNobody(now) {
		return false
	}
	waits := e.waitTimesAt(now)
	return !waits.waitingPaysOff() && longestWait() <= waits.longestTimeout()
}

// hasTimeoutRatio reports whether at least ratio clients have lately timed out for each one that was served.
func (e *overloadDetector) hasTimeoutRatio(now time.Time, ratio float64) bool {
	if e.timeouts.n < minTimeouts { // skip the decay calculation in the common case
		return false
	}
	return e.timeouts.at(now, timeoutWindow) >= max(minTimeouts, ratio*e.served.at(now, timeoutWindow))
}

func (e *overloadDetector) servesNobody(now time.Time) bool {
	return now.Sub(e.servedAt) >= unservedTime && e.unserved >= unservedClients
}

// isTimely reports whether a latency is well within the clients' estimated timeout.
func (e *overloadDetector) isTimely(elapsed time.Duration) bool { return elapsed < e.clientTimeout*3/4 }

// takePeakRate returns the highest rate at which the server has served clients, and resets it because it may be out of
// date.
func (e *overloadDetector) takePeakRate() float64 {
	rate := e.peakRate
	e.peakRate = 0
	return rate
}

// backOff is called when limiting handshakes has not helped. It forgets the signs of a backlog, and keeps mass timeouts
// alone from triggering a new limit for an exponentially growing pause.
func (e *overloadDetector) backOff(now time.Time) {
	if now.Sub(e.pausedUntil) > maxPause {
		e.pause = 0
	}
	e.pause = min(max(2*e.pause, minPause), maxPause)
	e.pausedUntil, e.order, e.backlog.rounds = now.Add(e.pause), queueOrder{}, 0
}

// movingAverage returns an exponential moving average after adding a sample with the given weight.
func movingAverage(mean, sample time.Duration, weight float64) time.Duration {
	return mean + time.Duration(weight*float64(sample-mean))
}

// A decayingCount is an exponentially decaying counter. It approximates the number of events within a sliding window of
// time.
type decayingCount struct {
	n    float64
	last time.Time
}

func (c *decayingCount) at(now time.Time, window time.Duration) float64 {
	return c.n * math.Exp(-now.Sub(c.last).Seconds()/window.Seconds())
}

func (c *decayingCount) add(now time.Time, window time.Duration) float64 {
	c.n, c.last = c.at(now, window)+1, now
	return c.n
}

// Detecting a FIFO backlog takes minSteps responses that come in order with growing delays, sampled at least
// stepInterval apart.
const minSteps, stepInterval = 10, 200 * time.Millisecond

// A queueOrder detects a first-in, first-out queue at the server that receives at least 2.5 times what it can serve.
// The responses of such a queue come in the order of their handshakes, but at least 2.5 times as far apart. Random
// latencies do not preserve the order, and a drifting latency matches only if it rises by 1.5 s per second. The zero
// value is ready to use.
type queueOrder struct {
	steps             int
	began, answeredAt time.Time // the start and the end of the latest sampled handshake
	checkedAt         time.Time
}

// add counts the response to a handshake that began at the given time.
func (o *queueOrder) add(now, began time.Time) {
	if now.Sub(o.checkedAt) < stepInterval {
		return
	}
	o.checkedAt = now
	switch {
	case began.Sub(o.began) > now.Sub(o.answeredAt)*2/5:
		o.steps = max(o.steps-2, 0)
	case began.After(o.began):
		o.steps = min(o.steps+1, 2*minSteps)
	case o.steps > 0: // tolerate some reordering, since the server may have several workers
		o.steps--
		return
	}
	o.began, o.answeredAt = began, now
}

func (o *queueOrder) showsQueue(now time.Time) bool {
	return o.steps >= minSteps && now.Sub(o.answeredAt) < timeoutWindow
}

// A server counts as falling behind after minRounds rounds of roundTime in which its backlog has grown by at least a
// quarter of the new handshakes. A round without any growth resets the count.
const minRounds, roundTime = 6, 5 * time.Second

// A backlog estimates how many handshakes a server has not answered, including those whose clients have disconnected.
// If the server has no queue, the estimate stops growing after the duration of one handshake, however long that is. The
// zero value is ready to use.
type backlog struct {
	size   int
	rounds int // the number of rounds in which size has grown

	roundBegan time.Time
	sizeThen   int
	added      int // the handshakes begun in this round
}

// add counts a new handshake, and checks every roundTime whether the backlog has grown. lateAt is when the server last
// answered a client that had left. Growth counts only in rounds with such a response, which rules out a server that is
// merely slow or frozen.
func (b *backlog) add(now, lateAt time.Time) {
	if elapsed := now.Sub(b.roundBegan); elapsed >= roundTime {
		switch grown := b.size - b.sizeThen; {
		case grown <= 0 || elapsed > 2*roundTime:
			b.rounds = 0
		case 4*grown >= b.added && lateAt.After(b.roundBegan):
			b.rounds++
		}
		b.roundBegan, b.sizeThen, b.added = now, b.size, 0
	}
	b.size++
	b.added++
}

// keepsGrowing reports whether the backlog has grown for minRounds rounds, each time by at least a quarter of the new
// handshakes, and has not shrunk since.
func (b *backlog) keepsGrowing() bool { return b.rounds >= minRounds && b.size >= b.sizeThen }
