package members

import (
	"encoding/binary"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/session"
)

// loadPeriod is how often a member tells the others how many sessions it has,
// when that has changed. balance believes a sample for five of them.
const loadPeriod = time.Second

// Run keeps the others informed until the generation ends, and finds out how they do. Without a cluster it only
// watches whether the member is full, which decides its readiness.
func (m *Members) Run(l Load, r Room) {
	m.Tasks.Go(func() { m.watchRoom(r) })
	if m.Joined == nil {
		return
	}
	m.Tasks.Go(func() { m.tellLoad(l) })
	m.rebalancer.start(m, l.Workers)
	if m.claims != nil {
		m.Tasks.Go(m.settle)
	}
}

// Arrived counts a client of ours. A relayed one does not show that clients can reach this member.
func (m *Members) Arrived(c front.Client, isRelayed bool) {
	if isRelayed {
		m.Table.NoteRelay()
		return
	}
	m.Arrivals.Add(balance.VisitorAt(c.RemoteAddr().Addr()))
}

// A Load says what the members tell each other about their clients.
type Load struct {
	Sessions func() int                    // of our own services: those that balancers tunnel to other members count there
	Workers  []*session.Worker             // have the clients that rebalancing sends away
	Sample   func()                        // is called before each sample; may be nil
	Outcomes map[string]*outcomes.Recorder // of the balanced services, by name
}

// tellLoad runs until the gateway stops. A sample is the number of sessions
// as a varint, which the next one corrects, who has arrived since the last (see [balance.Arrivals]), a [Share], and
// an [outcomes.Report].
func (m *Members) tellLoad(l Load) {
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
				m.Own.republishVerdicts()
			}
			m.Own.republishLoad(uint32(n))
			m.rebalancer.releaseFollowers(m, l.Workers)
		}
	}
}

// settle returns the estimates of the balanced services.
func (l Load) settle() map[string]outcomes.Estimate {
	estimates := make(map[string]outcomes.Estimate, len(l.Outcomes))
	for name, r := range l.Outcomes {
		estimates[name] = r.Settle(time.Now())
	}
	return estimates
}

// onLoad takes another member's sample.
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

// A Room tells whether the member can take another client.
type Room interface {
	HasRoom() bool
	// AtLimit delivers a value whenever HasRoom may be false.
	AtLimit() <-chan struct{}
}

// roomPeriod is how often a member at its limit checks whether it is full.
const roomPeriod = 100 * time.Millisecond

// roomAgain is how long there must be room for a full member to say so: each
// change of mind is an advert to everybody.
const roomAgain = time.Second

// watchRoom tells everybody when the member has become full and when it has room
// again, until the gateway stops.
func (m *Members) watchRoom(r Room) {
	var last time.Time // when there was no room
	for m.Tasks.Pause(roomPeriod); m.Tasks.Ctx.Err() == nil; m.Tasks.Pause(roomPeriod) {
		if !r.HasRoom() {
			last = time.Now()
		}
		full := time.Since(last) < roomAgain
		m.Own.setFull(full)
		if !full {
			select {
			case <-m.Tasks.Ctx.Done():
			case <-r.AtLimit():
			}
		}
	}
}
