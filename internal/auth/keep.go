package auth

import (
	"math"
	"time"
)

// KeptFailures say how many more logins of a user or client may fail, on their way into
// the new process.
type KeptFailures struct {
	Of    tally
	Limit int // a minute
	Left  float64
}

// Keep describes all; f may be nil.
func (f *Failures) Keep() (list []KeptFailures) {
	if f == nil {
		return nil
	}
	for of, t := range f.tokens.all {
		list = append(list, KeptFailures{of, t.Burst(), t.Tokens()})
	}
	return list
}

// Resume takes over what the old process knew, so that nobody gets more tries by a reload.
func (f *Failures) Resume(list []KeptFailures) {
	if f == nil || f.OfUser+f.OfClient == 0 {
		return
	}
	now := time.Now()
	for _, k := range list {
		if k.Limit <= 0 || f.tokens.get(k.Of) != nil {
			continue
		}
		t := f.limiter(k.Of, k.Limit)
		for used := int(math.Ceil(float64(k.Limit) - k.Left)); used > 0; used -= k.Limit {
			t.charge(now, min(used, k.Limit))
		}
	}
}
