package pacing

import (
	"container/list"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// minLimit is the number of unanswered handshakes that the adaptive limit always allows.
	minLimit = 2
	// One handshake passes a full limit now and then, in case all the others hang. The interval is the time of
	// trickleResponses within these bounds, or the trickle alone would overload a very slow server.
	minTrickle, maxTrickle, trickleResponses = time.Second, 8 * time.Second, 4
	// limitHoldTime is how long the adaptive limit lasts after a client last had to wait. Others may be in their backoff.
	limitHoldTime = 10 * time.Second

	// A server that has responded slowly within slowWithin may serve its queue in any order, for up to maxQueued.
	slowWithin, maxQueued = 10 * time.Second, time.Minute
	// minLinger is how long an abandoned handshake stays open at a server that shows no progress.
	minLinger = 30 * time.Second
)

// Handshakes limits the unanswered WebSocket handshakes at one server, for a server that accepts every connection and
// queues behind its listener. It is safe for any goroutine, and the zero value is ready.
//
// A fixed limit always applies. The adaptive one applies from the time when there is [evidence] of an overload. It is
// the number of responses within a target delay, so by Little's law a handshake takes about that long, however many
// gateways share the server. The target grows while clients are served, which ends a limit that was not needed.
type Handshakes struct {
	isLimited atomic.Bool // the adaptive limit applies
	sampler   sampler

	mu         sync.Mutex
	pending    list.List // of *Handshake, the oldest first
	evidence   evidence
	target     time.Duration
	responses  fadingCount // within target
	trial      trial
	gap        time.Duration // that the server has needed for its latest response
	admittedAt time.Time
	slowAt     time.Time // of the latest response that took reorderTime or more
	servedDial time.Time // when the latest handshake began that has had its response
	status     Period
}

// A Period is the latest time span in which a condition has held.
type Period struct{ Since, Until time.Time }

// A Handshake is a place among the unanswered [Handshakes] of a server. It belongs to one goroutine.
type Handshake struct {
	of          *Handshakes
	element     *list.Element
	client      netip.Addr
	began       time.Time
	wasLimited  bool
	isAbandoned bool
}

// IsLimited reports whether the adaptive limit may apply to some client.
func (s *Handshakes) IsLimited() bool { return s.isLimited.Load() }

// Status returns when clients have had to wait, and the number of unanswered handshakes.
func (s *Handshakes) Status() (full Period, pending int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status, s.pending.Len()
}

// A Limit says which limits of [Handshakes] apply to a client.
type Limit struct {
	Fixed     int // 0 for none
	Adaptive  bool
	HasWaited bool // the client may take a place that time alone has freed
}

// IsFull reports whether a handshake of client has to wait.
func (s *Handshakes) IsFull(client netip.Addr, limit Limit) bool {
	if limit.Fixed == 0 && !s.IsLimited() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isFull(time.Now(), client, limit)
}

func (s *Handshakes) isFull(now time.Time, client netip.Addr, limit Limit) bool {
	s.dropHanging(now, limit)
	n := s.pending.Len()
	trickles := limit.HasWaited && now.Sub(s.admittedAt) >= min(max(trickleResponses*s.gap, minTrickle), maxTrickle)
	allHang := trickles && s.evidence.mean > 0 && now.Sub(s.admittedAt) >= s.hangsAfter()
	isFull := limit.Fixed > 0 && n >= limit.Fixed && !allHang ||
		limit.Adaptive && s.limits(now, client) && n >= minLimit+int(s.responses.at(now, s.target)) && !trickles
	if isFull {
		if now.Sub(s.status.Until) > holdTime {
			s.status.Since = now
		}
		s.status.Until = now
	}
	return isFull
}

// limits reports whether the adaptive limit applies to client, and ends one that nobody has needed lately.
func (s *Handshakes) limits(now time.Time, client netip.Addr) bool {
	if s.IsLimited() && now.Sub(latest(s.status.Until, s.evidence.provenAt)) > limitHoldTime {
		s.isLimited.Store(false)
	}
	return s.IsLimited() && s.evidence.concerns(client)
}

// Begin takes a place for a handshake of client, or returns nil if there is none. [Handshake.End] returns it.
func (s *Handshakes) Begin(client netip.Addr, limit Limit) *Handshake {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.isFull(now, client, limit) {
		return nil
	}
	h := &Handshake{of: s, client: client, began: now, wasLimited: limit.Fixed > 0 || limit.Adaptive && s.limits(now, client)}
	h.element, s.admittedAt = s.pending.PushBack(h), now
	return h
}

// End returns the place of h.
func (h *Handshake) End() {
	h.of.mu.Lock()
	defer h.of.mu.Unlock()
	h.of.pending.Remove(h.element)
}

// Answered records the response to h. A quick rejection says nothing about the server's capacity.
func (h *Handshake) Answered(isAccepted bool) {
	s := h.of
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	took := now.Sub(h.began)
	if !isAccepted && (s.evidence.mean == 0 || took < s.evidence.mean/2) {
		return
	}
	if s.servedDial = latest(s.servedDial, h.began); took >= reorderTime {
		s.slowAt = now
	}
	s.sampler.isSlow.Store(took >= minTarget)
	s.gap = min(now.Sub(s.evidence.answeredAt), took)
	if s.IsLimited() {
		if s.responses.add(now, s.target); isAccepted && !h.isAbandoned {
			s.target += s.gap / targetGrowth
		} else if h.isAbandoned && took >= minPatience { // the target may have outgrown the patience of clients
			s.target = max(s.trial.target, min(s.target, s.evidence.patience*3/4))
		}
	}
	if isAccepted { // any slow URL would do for a rejection
		s.evidence.addResponse(now, took)
		s.judge(now)
		s.review(now, h)
	}
}

func (s *Handshakes) hangsAfter() time.Duration { return 4*s.evidence.mean + minTarget }

// dropHanging frees the places of handshakes that take far longer than the others. A fixed limit also protects a frozen
// server, so there it takes a response to a later handshake.
func (s *Handshakes) dropHanging(now time.Time, limit Limit) {
	for e := s.pending.Front(); e != nil && s.evidence.mean > 0; e = s.pending.Front() {
		began := e.Value.(*Handshake).began
		if now.Sub(began) < s.hangsAfter() || limit.Fixed > 0 && s.servedDial.Sub(began) < minPatience {
			return
		}
		s.pending.Remove(e)
	}
}

// judge begins the adaptive limit, or tightens it again, if the server is overloaded.
func (s *Handshakes) judge(now time.Time) {
	if target, isOverloaded := s.evidence.judge(now); isOverloaded && (!s.IsLimited() || target < s.target) {
		s.target, s.responses, s.trial = target, fadingCount{}, trial{began: now, target: target}
		s.isLimited.Store(true)
	}
}

// A trial finds out whether the adaptive limit lowers the latency. If not, the server has only become slower, and has no queue.
type trial struct {
	began     time.Time
	target    time.Duration // at that time
	flushedAt time.Time     // when the server was done with the earlier handshakes; zero until then
	peak      time.Duration // of the mean latency
	asSlow    int           // later responses in a row that were about as slow
}

// review ends an adaptive limit that has failed its trial, given a handshake that has just been accepted.
func (s *Handshakes) review(now time.Time, h *Handshake) {
	t, took, oldest := &s.trial, now.Sub(h.began), s.pending.Front()
	t.peak = max(t.peak, s.evidence.mean)
	switch {
	case !s.IsLimited(), h.began.Before(latest(t.began, t.flushedAt)):
	case t.flushedAt.IsZero():
		if oldest == nil || !oldest.Value.(*Handshake).began.Before(t.began) {
			t.flushedAt = now
		}
	case took <= s.target || took < t.peak*3/4 || s.evidence.usual < t.peak/3:
		t.asSlow = 0
	default:
		if t.asSlow++; t.asSlow == minLimit {
			s.evidence.usual = s.evidence.mean
			s.isLimited.Store(false)
		}
	}
}

// Abandon records that the client of h has given up, and reports whether the connection should stay open until the
// response. Most servers finish the work anyway, so under a limit the place has to stay taken. Without a limit only a
// sample stays, since a server that responds to nobody in time would otherwise show no latency at all.
func (h *Handshake) Abandon() (lingers bool) {
	s := h.of
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	h.isAbandoned = true
	if now.Sub(h.began) >= minPatience {
		s.sampler.takeAll()
	}
	if !s.IsLimited() {
		s.evidence.forgetOldClients(now)
	}
	isSample := s.evidence.addDeparture(now, h.client, now.Sub(h.began))
	s.judge(now)
	return h.wasLimited || isSample
}

// IsQueued reports whether h seems to await its turn at a server that is responding to others after a long wait. An
// abandoned handshake has no other timeout.
func (h *Handshake) IsQueued() bool {
	s, age := h.of, time.Since(h.began)
	s.mu.Lock()
	defer s.mu.Unlock()
	return h.isAbandoned && age < minLinger || time.Since(s.slowAt) < slowWithin && (age < maxQueued || s.servedDial.Sub(h.began) < reorderTime)
}
