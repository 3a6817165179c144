package outage

import (
	"slices"
	"time"
)

// A Condition is how a back end does, in the word that operators read; "" is well.
type Condition string

// The conditions.
const (
	Down     Condition = "down"     // nobody gets through
	Unsteady Condition = "unsteady" // some get through and others do not, again and again
	Faulty   Condition = "faulty"   // it answers most requests with an error
	Slow     Condition = "slow"     // it keeps most waiting
)

const (
	past       = time.Minute      // for which what a back end has done counts
	sureGap    = 2 * time.Second  // between two failures that are no mishap
	turnGap    = 3 * time.Second  // between two turns that count: a restart under many clients has some at once
	turnsOften = 3                // turns that make a back end unsteady
	calm       = 20 * time.Second // without another one, after which it is steady again
	stale      = 2 * time.Minute  // after which a failure that nobody has seen again is forgotten
	fewOf      = 20               // one failure among so many is no trouble
)

// A Spell is what a back end has done since it was looked at last.
type Spell struct {
	At     time.Time // its end
	Worked uint64
	Failed uint64
	Timed  uint64 // how often it is known how long clients had to wait
	Late   uint64 // and was longer than they like to
	Errors uint64 // answers that say that the back end has failed

	Abandoned uint64 // of Late, the clients that left without a response
}

// A Course is the recent past of a back end, from which its condition is judged. One failure says
// little: a back end is down when it was tried again and failed too, and unsteady when it has begun to
// fail, and worked again, several times within a minute. The zero value has no past.
//
//	failures  ── x ─────────── x x x x x ──────── x ─ x ─ x ─ x ──
//	condition                      down            unsteady
type Course struct {
	lately  []Spell     // of the last minute, those in which anything happened
	turns   []time.Time // when it began to fail after it had worked, within the last minute
	failing time.Time   // its first failure since it last worked; zero: it works
	again   time.Time   // and the latest
	sure    bool        // the latest was a try of ours
	slowAt  time.Time   // when a try of ours last had to wait

	begun bool
	seen  Totals // at the last look
}

// Totals are what has been counted of a back end since the process began.
type Totals struct {
	Worked, Failed, Lost uint64    // see [BackEnd.Trials]
	Probes               [2]uint64 // that failed, that succeeded
	Timed, Late, Errors  uint64    // see [Spell]
	Abandoned            uint64
}

// Look adds what has been counted since the last look. The first one only begins to count.
func (k *Course) Look(now time.Time, n Totals) (used bool) {
	old := k.seen
	if k.seen = n; !k.begun {
		k.begun = true
		return false
	}
	s := Spell{At: now, Failed: n.Failed - old.Failed, Timed: n.Timed - old.Timed, Late: n.Late - old.Late, Errors: n.Errors - old.Errors}
	s.Abandoned = n.Abandoned - old.Abandoned
	if worked, lost := n.Worked-old.Worked, n.Lost-old.Lost; worked > lost {
		s.Worked = worked - lost
	}
	k.Add(s)
	if n.Probes != old.Probes {
		k.Tried(now, n.Probes[0] == old.Probes[0])
	}
	return s.Worked+s.Failed > 0
}

// Add notes what the back end has done.
func (k *Course) Add(s Spell) {
	k.lately = dropOld(k.lately, func(o Spell) bool { return s.At.Sub(o.At) > past })
	k.turns = dropOld(k.turns, func(t time.Time) bool { return s.At.Sub(t) > past })
	if s.Worked+s.Failed+s.Timed > 0 {
		k.lately = append(k.lately, s)
	}
	if s.Failed > 0 {
		k.fails(s.At)
	}
	if s.Worked > 0 {
		k.works()
	}
}

func (k *Course) works() { k.failing, k.again, k.sure = time.Time{}, time.Time{}, false }

func (k *Course) fails(at time.Time) {
	if k.failing.IsZero() {
		k.failing = at
		if n := len(k.turns); n == 0 || at.Sub(k.turns[n-1]) >= turnGap {
			k.turns = append(k.turns, at)
		}
	}
	k.again = at
}

// Waited notes that a try of ours had to wait as long as clients do.
func (k *Course) Waited(at time.Time) { k.slowAt = at }

// Tried notes how a try of ours has ended.
func (k *Course) Tried(at time.Time, ok bool) {
	if ok {
		k.works()
		return
	}
	k.sure = !k.failing.IsZero()
	k.fails(at)
}

// Fails reports whether the back end has failed and not worked since, so that a try would tell more.
func (k *Course) Fails() bool { return !k.failing.IsZero() }

// Latest returns the last spell of the past minute in which clients came, if it ended after since.
func (k *Course) Latest(since time.Time) Spell {
	if n := len(k.lately); n > 0 && k.lately[n-1].At.After(since) {
		return k.lately[n-1]
	}
	return Spell{}
}

// Late reports whether most had to wait lately, and at least two.
func (k *Course) Late() bool {
	all := k.sum()
	return all.Late >= 2 && 2*all.Late > all.Timed
}

func (k *Course) sum() (all Spell) {
	for _, s := range k.lately {
		all.Worked += s.Worked
		all.Failed += s.Failed
		all.Timed += s.Timed
		all.Late += s.Late
		all.Errors += s.Errors
	}
	return all
}

// Judge gives the condition at a time, and since when it is so. Where an answer may be late because it
// waits for news, as that of a long poll, proof has a try of ours wait too before the back end counts
// as slow.
func (k *Course) Judge(now time.Time, proof bool) (c Condition, since time.Time) {
	if k.Fails() && now.Sub(k.again) < stale && (k.sure || k.again.Sub(k.failing) >= sureGap) {
		return Down, k.failing
	}
	all := k.sum()
	if n := len(k.turns); n >= turnsOften && now.Sub(k.turns[n-1]) < calm && all.Failed*fewOf >= all.Worked+all.Failed {
		return Unsteady, k.turns[0]
	}
	first := func(has func(*Spell) bool) time.Time {
		return k.lately[slices.IndexFunc(k.lately, func(s Spell) bool { return has(&s) })].At
	}
	if all.Errors >= turnsOften && 2*all.Errors > all.Timed {
		return Faulty, first(func(s *Spell) bool { return s.Errors > 0 })
	}
	if k.Late() && (!proof || !k.slowAt.IsZero() && now.Sub(k.slowAt) < calm) {
		return Slow, first(func(s *Spell) bool { return s.Late > 0 })
	}
	return "", time.Time{}
}

// dropOld removes what is old from the front of a list.
func dropOld[T any](list []T, old func(T) bool) []T {
	for len(list) > 0 && old(list[0]) {
		list = list[1:]
	}
	return list
}
