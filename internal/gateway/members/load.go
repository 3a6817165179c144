package members

import (
	"encoding/binary"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
)

// loadPeriod is how often a member sends its load sample to the others. Package balance trusts a sample for five
// periods.
const loadPeriod = time.Second

// Run starts the goroutines that report this member's load and rebalance its clients, and returns at once. Without a
// cluster it only watches whether the member is full, which affects its readiness.
func (m *Members) Run(l Load, r Room) {
	m.Tasks.Go(func() { m.watchCapacity(r) })
	if m.Joined == nil {
		return
	}
	m.Tasks.Go(func() { m.reportLoad(l) })
	m.rebalancer.start(m, l.Workers)
	if m.claims != nil {
		m.Tasks.Go(m.settle)
	}
}

// Arrived records that a client has arrived at this member. A relayed client is counted separately, because it does not
// prove that clients can reach this member directly.
func (m *Members) Arrived(c front.Client, isRelayed bool) {
	if isRelayed {
		m.Table.NoteRelay()
		return
	}
	m.Arrivals.Add(balance.VisitorAt(c.RemoteAddr().Addr()))
}

// A Load holds the sources of the load samples that a member sends to the others.
type Load struct {
	Sessions func() int                    // counts local sessions; relayed ones count where they are served
	Workers  []*session.Worker             // own the sessions that rebalancing closes
	Sample   func()                        // called before each sample; may be nil
	Outcomes map[string]*outcomes.Recorder // the recorders of the balanced services, by service name
}

// reportLoad sends a load sample to the other members every loadPeriod, until the generation ends. A sample consists of
// the session count as a varint, the clients that have arrived since the previous sample (see [balance.Arrivals]), a
// [Share], and an [outcomes.Report].
func (m *Members) reportLoad(l Load) {
	t := time.NewTicker(loadPeriod)
	defer t.Stop()
	for {
		select {
		case <-m.Tasks.Ctx.Done():
			return
		case <-t.C:
			if l.Sample != nil {
				l.Sample()
			}
			n := uint64(l.Sessions())
			b := binary.AppendUvarint(nil, n)
			size := len(b)
			b = m.Arrivals.Append(b)
			m.Table.HearArrivals(m.ID, b[size:])
			b = m.appendShare(b)
			m.Joined.Load(m.Table.AppendHealthReport(b, l.settle(), cluster.MaxLoad-len(b)))
			if m.Table.Assess() {
				m.Own.listing.logVerdicts()
			}
			m.Own.republishLoad(uint32(n))
			m.rebalancer.releaseFollowers(m, l.Workers)
		}
	}
}

// settle advances each balanced service's recorder by one tick, and returns the estimates by service name.
func (l Load) settle() map[string]outcomes.Estimate {
	estimates := make(map[string]outcomes.Estimate, len(l.Outcomes))
	for name, r := range l.Outcomes {
		estimates[name] = r.Settle(time.Now())
	}
	return estimates
}

// onLoad applies the load sample b of another member.
func (m *Members) onLoad(id string, b []byte) {
	n, size := binary.Uvarint(b)
	o := m.others[id]
	if size <= 0 || n > 1<<31 || o == nil || o.advert == nil {
		return
	}
	sample := *o.advert
	sample.Conns = uint32(n)
	share, report := parseShare(balance.SkipArrivals(b[size:]))
	o.advert, o.share = &sample, share
	m.Table.Set(id, &sample)
	m.Table.HearArrivals(id, b[size:])
	m.Table.ApplyHealthReport(id, report)
}

// A Room reports whether the member has capacity for another client.
type Room interface {
	HasRoom() bool
	// AtLimit delivers a value whenever HasRoom may be false.
	AtLimit() <-chan struct{}
}

// capacityCheckPeriod is how often a member at its limit checks whether it is full.
const capacityCheckPeriod = 100 * time.Millisecond

// capacityRecoveryDelay is how long a full member must have free capacity before it advertises that. The delay prevents
// flapping, since each change sends an advert to every member.
const capacityRecoveryDelay = time.Second

// watchCapacity advertises when the member becomes full and when it has capacity again. It runs until the generation
// ends.
func (m *Members) watchCapacity(r Room) {
	var last time.Time // when the member was last at its limit
	for m.Tasks.Pause(capacityCheckPeriod); m.Tasks.Ctx.Err() == nil; m.Tasks.Pause(capacityCheckPeriod) {
		if !r.HasRoom() {
			last = time.Now()
		}
		full := time.Since(last) < capacityRecoveryDelay
		m.Own.setFull(full)
		if !full {
			select {
			case <-m.Tasks.Ctx.Done():
			case <-r.AtLimit():
			}
		}
	}
}
