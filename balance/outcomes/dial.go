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

// EndDial records that d is over, with any result.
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

// bucketOf returns the bucket of d and its age in ticks. The bucket is nil if it has already settled.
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
