package outcomes

// A Limit identifies a configured limit of a service that makes clients wait for a backend. It tells operators why a
// member is unhealthy, and does not affect that decision. Its numeric values are sent in a [Report].
type Limit uint8

// The limits at which a client may wait for a backend: none, the maximum number of connections, or their rate.
const (
	NoLimit Limit = iota
	MaximumLimit
	RateLimit
)

// Option returns the name of the configuration option that sets l. It returns "" for [NoLimit], and for an unknown
// value from a member with a newer release.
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
