// Package outcomes tells a member that fails its clients from one that serves them.
//
// A [Recorder] settles the outcome of each client of a service. The result is an [Estimate], which members exchange
// ([AppendReport]). [Judge] compares one estimate with those of the other members. The package reads no clock.
package outcomes

import (
	"math/bits"
	"net/netip"
	"time"
)

// Addresses is a set of client networks, with one of 64 bits for each. It can tell one client from many, but identifies none.
type Addresses uint64

// AddressOf returns the set of one client: its IPv4 address, or its IPv6 /48. It is empty if the address is unknown.
// Members of all releases have to agree on it.
func AddressOf(a netip.Addr) Addresses {
	if !a.IsValid() {
		return 0
	}
	b := a.As16()
	key := b[:6]
	if a.Unmap().Is4() {
		key = b[12:]
	}
	var n uint64
	for _, c := range key {
		n = n<<8 | uint64(c)
	}
	return 1 << (n * 0x9E3779B97F4A7C15 >> 58)
}

// Len returns a lower bound of the number of networks.
func (a Addresses) Len() int { return bits.OnesCount64(uint64(a)) }

func (a Addresses) coversMostOf(known Addresses) bool { return 2*(a&known).Len() > known.Len() }

// An Estimate is what is known about the recent clients of one member. The zero value knows of none.
type Estimate struct {
	Successes, Failures      float64 // older outcomes count less
	Attempts                 uint16  // all clients so far, settled or not; it wraps around
	LastSuccess, LastFailure time.Time
	Known                    Addresses // of clients that have ever succeeded
	Streak                   Streak
	Unserved                 Addresses // of the clients that have failed or were rejected in the last 5 to 10 s, settled or not

	// Recent counts all clients, and Lost those that have failed or were rejected in their first minute. Both fade by [Fade].
	// Lost leaves out a single burst, as when a backend restarts, and is 0 once new clients have stayed for half a minute.
	Recent, Lost float64
}

// A Streak is the failures since the last success. An outsider can add failures, but cannot take successes away.
type Streak struct {
	Failures    int
	Addresses   Addresses
	First, Last time.Time
}

// A Batch is the settled outcomes of the clients that began within about a second.
type Batch struct {
	At                  time.Time
	Successes, Failures int
	Rejections          int       // lower the share of successes, but neither end nor prolong a streak
	Succeeded, Failed   Addresses // may be samples
}

const (
	// decay is the weight that earlier outcomes keep with each batch.
	decay = 15.0 / 16
	// failuresPerAddress bounds what one client adds to the failure rate with each batch, unless all clients share its address.
	failuresPerAddress = 4
	// maxRejections does that for rejections, whose addresses are not known.
	maxRejections = 4 * failuresPerAddress
)

// Add adds a batch that is later than the previous ones.
func (e *Estimate) Add(b Batch) {
	if b.Successes+b.Failures+b.Rejections == 0 {
		return
	}
	failures := b.Failures
	if !b.Failed.coversMostOf(e.Known) {
		failures = min(failures, failuresPerAddress*max(b.Failed.Len(), 1))
	}
	e.Successes, e.Failures = decay*e.Successes+float64(b.Successes), decay*e.Failures+float64(failures+min(b.Rejections, maxRejections))
	if b.Failures > 0 {
		e.LastFailure = b.At
	}
	if b.Successes > 0 {
		e.LastSuccess, e.Known, e.Streak = b.At, e.Known|b.Succeeded, Streak{}
		return
	}
	if b.Failures == 0 {
		return
	}
	s := &e.Streak
	if s.Failures == 0 {
		s.First = b.At
	}
	s.Failures, s.Addresses, s.Last = s.Failures+b.Failures, s.Addresses|b.Failed, b.At
}

// Share returns the share of recent clients that have succeeded, and false if there were none.
func (e *Estimate) Share() (float64, bool) {
	if total := e.Successes + e.Failures; total > 0 {
		return e.Successes / total, true
	}
	return 0, false
}
