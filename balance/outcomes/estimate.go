package outcomes

import "time"

// An Estimate summarizes the outcomes of one member's recent clients. The zero value means that there were none.
type Estimate struct {
	Successes, Failures      float64 // counts with exponential decay; see shareDecay
	Attempts                 uint16  // all clients so far, even if their outcome is not known yet; it wraps around
	Entered                  uint16  // the attempts that the member's own balancer served locally; a [Recorder] leaves it 0
	LastSuccess, LastFailure time.Time
	Streak                   int   // the failures since the last success; see [Recorder.Settle]
	Limit                    Limit // the configured limit, if any, at which the latest failed clients waited
}

// A Batch holds the final success and failure counts of the clients that began within about one second.
type Batch struct {
	At                  time.Time
	Successes, Failures int
	Rejections          int   // failures that are the client's fault; they lower the success rate, but do not affect health
	Limit               Limit // the configured limit, if any, at which failed clients waited
}

// Add adds a batch to e. Any success in the batch ends the streak of failures.
func (e *Estimate) Add(b Batch) {
	if b.Successes+b.Failures+b.Rejections == 0 {
		return
	}
	e.Successes = shareDecay*e.Successes + float64(b.Successes)
	e.Failures = shareDecay*e.Failures + float64(b.Failures+b.Rejections)
	e.Streak += b.Failures
	if b.Failures > 0 && b.At.After(e.LastFailure) {
		e.LastFailure, e.Limit = b.At, b.Limit
	}
	if b.Successes > 0 {
		e.LastSuccess, e.Streak, e.Limit = b.At, 0, NoLimit
	}
}

// Share returns the share of recent clients that have succeeded, and false if there were none.
func (e *Estimate) Share() (float64, bool) {
	if total := e.Successes + e.Failures; total > 0 {
		return e.Successes / total, true
	}
	return 0, false
}
