package outcomes

// If a backend drops all packets, a waiting client fails only at the connect timeout, which can be long. So a client
// that has no connection within [SettleTime] counts as a failure in the tick in which it began to wait.

// A Dial identifies a client's wait for a backend connection, over any number of attempts. The zero value means no
// wait.
type Dial uint32

// BeginDial records that a client waits for a connection.
func (r *Recorder) BeginDial(client Client) Dial {
	if r == nil {
		return 0
	}
	tick := r.tick.Load()
	b := &r.buckets[tick%numBuckets]
	b.dialers.add(client)
	b.dialing.Add(1)
	return Dial(tick + 1)
}

// EndDial records that the client no longer waits for a backend connection, whether it got one or not.
func (r *Recorder) EndDial(d Dial) {
	if b, _ := r.bucketOf(d); b != nil {
		b.dialing.Add(-1)
	}
}

// GiveUp is [Recorder.EndDial] for a client that has disconnected. The client counts as failed if it waited for at
// least a whole [Tick].
func (r *Recorder) GiveUp(d Dial, client Client) {
	defer r.EndDial(d)
	switch b, age := r.bucketOf(d); {
	case age <= 1:
	case b == nil:
		r.Refuse(client)
	default:
		r.attempts.Add(1)
		b.fail(client)
	}
}

// bucketOf returns the counters of the tick in which the wait d began, and the age of d in ticks. b is nil if those
// counters have already been added to the estimate.
func (r *Recorder) bucketOf(d Dial) (b *bucket, age uint32) {
	if r == nil || d == 0 {
		return nil, 0
	}
	began := uint32(d) - 1
	if age = r.tick.Load() - began; age <= settleTicks {
		b = &r.buckets[began%numBuckets]
	}
	return b, age
}
