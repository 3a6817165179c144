package outcomes

// A backend that drops all packets fails a patient client only at the connect timeout, which can be long. So a client that has
// no connection within [SettleTime] counts as a failure of the tick in which it began to wait.

// A Dial stands for a client's wait for a backend connection, over any number of attempts. The zero value stands for none.
type Dial uint32

// BeginDial records that a client waits for a connection.
func (r *Recorder) BeginDial(c Client) Dial {
	if r == nil {
		return 0
	}
	tick := r.tick.Load()
	b := &r.buckets[tick%numBuckets]
	b.dialedFor.Or(uint64(AddressOf(c.RemoteAddr().Addr())))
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
func (r *Recorder) GiveUp(d Dial, c Client) {
	defer r.EndDial(d)
	switch b, age := r.bucketOf(d); {
	case age <= 1:
	case b == nil:
		r.Refuse(c)
	default:
		r.refuseIn(b, c)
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

// takeDials adds the clients of b that still wait to the failures of batch. Beside a success they are only slow.
func (b *bucket) takeDials(batch *Batch) {
	if n, addresses := b.dialing.Swap(0), b.dialedFor.Swap(0); n > 0 && batch.Successes == 0 {
		batch.Failures, batch.Failed = batch.Failures+int(n), batch.Failed|Addresses(addresses)
	}
}
