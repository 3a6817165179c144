package outcomes

// A backend that drops all packets fails a patient client only at the connect timeout, which can be long. So a client that has
// no connection within [SettleTime] counts as a failure of the tick in which it began to wait.

// A Dial stands for a client's wait for a backend connection, over any number of attempts. The zero value stands for none.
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

// GiveUp is [Recorder.EndDial] for a client that has left. It has failed if it has waited for a whole [Tick].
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

// bucketOf returns the age of d in ticks, and its bucket unless that has settled.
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
