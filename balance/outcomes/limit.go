package outcomes

// A Limit is a configured limit of a service, at which its clients wait for a backend. It explains a verdict to
// operators, and has no part in reaching one. Its values are part of a [Report].
type Limit uint8

// The limits.
const (
	NoLimit Limit = iota
	MaximumLimit
	RateLimit
)

// Option returns the name of the option that sets l, or "" for [NoLimit] and for a limit of a later release.
func (l Limit) Option() string {
	switch l {
	case MaximumLimit:
		return "kz:connect.maximum"
	case RateLimit:
		return "kz:connect.rate"
	case NoLimit:
	}
	return ""
}

// NoteLimit records that a client has timed out or left while it waited at l. The failure itself is recorded
// separately.
func (r *Recorder) NoteLimit(l Limit) {
	if r != nil {
		r.buckets[r.tick.Load()%numBuckets].limit.Store(uint32(l))
	}
}
