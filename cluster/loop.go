package cluster

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	loopTick     = 250 * time.Millisecond
	expireEvery  = time.Minute
	maxOutranks  = 3                      // per minute; more means that another process lives under our name
	updateBudget = 100 * time.Millisecond // between metadata broadcasts, at least
)

var errFull = errors.New("too many messages wait")

// loop is the one goroutine that changes membership.
func (c *Cluster) loop() {
	tick := tasks.AfterAligned(loopTick)
	expired := time.Now()
	for {
		select {
		case <-c.done:
			return
		case <-c.box.signal:
			for _, j := range c.box.take() {
				j.run()
			}
		case now := <-tick:
			tick = tasks.AfterAligned(loopTick)
			c.reg.tick(time.Now()) // now is when the timer was due
			c.pub.kick()
			c.ask(c.reg.wants(now))
			c.revisit(now)
			for _, name := range c.reg.unproven(now) {
				c.dispatch(c.reg.lost(name, time.Now()))
			}
			if now.Sub(expired) > expireEvery {
				expired = now
				c.reg.expire(now)
			}
		}
	}
}

// confirm takes memberlist's word that a member is alive. A restart is the end
// of one life and the beginning of another.
func (c *Cluster) confirm(name string, addr netip.AddrPort, m meta) {
	for again := true; again; {
		var events []Event
		events, again = c.reg.confirm(name, addr, m, time.Now())
		c.dispatch(events)
	}
	c.publishMembers()
	if c.isOnline(name) {
		c.heal.up(addr) // it may be known from the old process
	}
}

// dispatch lets each part learn of events before the owner does.
func (c *Cluster) dispatch(events []Event) {
	for _, e := range events {
		name := nameOf(e.Member.Addr)
		switch e.Kind {
		case Online:
			c.heal.up(e.Member.Addr)
			c.links.add(life{name, e.Member.Instance}, nil)
			c.pub.add(name)
			e.Members = c.publishMembers()
			c.log.Debug("member joined", "member", e.Member.ID, "instance", e.Member.InstanceKey())
		case Gone:
			c.heal.down(e.Member.Addr, e.Left)
			c.links.remove(name)
			c.pub.remove(name)
			e.Members = c.publishMembers()
			c.log.Debug("member gone", "member", e.Member.ID, "instance", e.Member.InstanceKey(), "left", e.Left)
		case LinkUp, LinkDown:
			c.log.Debug("member link changed", "member", e.Member.ID, "up", e.Kind == LinkUp)
		}
		if what := e.happening(); what != "" {
			c.happened.add(what, "")
		}
		c.deliver.push(e)
	}
}

func (c *Cluster) publishMembers() []Member {
	ms := c.reg.members()
	c.publishInstances()
	c.members.Store(&ms)
	return ms
}

// take queues a message of another member for the loop.
func (c *Cluster) take(m message, size int) {
	if !c.box.offer(size, func() { c.handle(&m) }) {
		c.refuse("message", errFull)
	}
}

func (c *Cluster) handle(m *message) {
	switch m.typ {
	case msgRecord:
		if m.record.name == c.name {
			c.outrank(m.record.instance, m.record.stamp)
			return
		}
		if a, _ := parseName(m.record.name); !c.allows(a) {
			return
		}
		events, stranger := c.reg.put(m.record, m.path, time.Now())
		c.dispatch(events)
		c.revisit(time.Now())
		// Gossip may miss one of many members that start together; its record
		// says where it is, long before the next push/pull does.
		if a, ok := parseName(m.record.name); ok && stranger && m.record.state == stateUp {
			c.heal.hear(a)
		}
	case msgWant:
		c.answer(m.from, m.name, m.stamp)
	case msgTold:
		for _, o := range c.Members() {
			if !o.Self && nameOf(o.Addr) == m.from {
				c.dispatch([]Event{{Kind: Told, Member: o, Advert: m.told}})
			}
		}
	}
}

// outrank makes our record newer than what another life under our name left
// behind.
func (c *Cluster) outrank(other uint64, seen stamp) {
	if !c.reg.outrank(other, seen) {
		return
	}
	now := time.Now()
	if now.Sub(c.outranked) > time.Minute {
		c.outranked, c.outranks = now, 0
	}
	if c.outranks++; c.outranks == maxOutranks+1 {
		c.log.Error("member conflict: another process keeps claiming this member's identity", "member", c.self.ID, "instance", other)
		c.dispatch([]Event{{Kind: Conflict, Member: c.Self()}})
	}
	c.log.Info("own epoch raised above an earlier life's", "member", c.self.ID, "epoch", seen.Epoch+1)
	c.publishMembers()
	c.changed()
}

// changed brings our record to the others.
func (c *Cluster) changed() {
	c.box.put(c.pub.kick)
	tasks.Signal(c.remeta)
}

// updateMeta lets gossip carry our newest metadata. The call into memberlist
// blocks until a broadcast went out or its budget is over, hence a goroutine of
// its own; changes meanwhile go out together.
func (c *Cluster) updateMeta() {
	for {
		select {
		case <-c.done:
			return
		case <-c.remeta:
			// An error says only that the broadcast is still on its way.
			_ = c.ml.UpdateNode(updateBudget)
		}
	}
}

// ask requests records that gossip says exist: twice from their owner, then
// alternately from a random third member and the owner.
func (c *Cluster) ask(ws []want) {
	for _, w := range ws {
		to := w.name
		if w.times >= 2 && w.times%2 == 0 {
			third := slices.DeleteFunc(slices.Clone(c.Members()), func(m Member) bool { return m.Self || nameOf(m.Addr) == w.name })
			if len(third) > 0 {
				to = nameOf(third[rand.IntN(len(third))].Addr)
			}
		}
		if c.isOnline(to) {
			msg := appendWant(nil, c.name, w.name, w.have)
			c.try(func() { c.sendTo(to, msg) })
		}
	}
}

// answer sends a record that a member asked for, one answer per member and
// record at a time.
func (c *Cluster) answer(to, name string, have stamp) {
	rec, at := c.reg.find(name, have), [2]string{to, name}
	if rec == nil || !c.isOnline(to) {
		return
	}
	if _, busy := c.answering.LoadOrStore(at, true); busy {
		return
	}
	if !c.try(func() {
		defer c.answering.Delete(at)
		c.sendTo(to, appendRecord(nil, rec))
	}) {
		c.answering.Delete(at)
	}
}

func (c *Cluster) isOnline(name string) bool {
	return slices.ContainsFunc(c.Members(), func(m Member) bool { return !m.Self && nameOf(m.Addr) == name })
}

// sendTo sends a user message over TCP.
func (c *Cluster) sendTo(name string, msg []byte) error {
	a, ok := parseName(name)
	if !ok {
		return errRecord
	}
	return c.ml.SendReliable(node(a), msg)
}

// node is what memberlist needs to reach a member.
func node(a netip.AddrPort) *memberlist.Node {
	return &memberlist.Node{Name: nameOf(a), Addr: a.Addr().AsSlice(), Port: a.Port()}
}

// refuse says once a minute that something is not as members send it.
func (c *Cluster) refuse(what string, err error) {
	if c.told.First("refused "+what, time.Now()) {
		c.log.Warn("gossip refused", "part", what, "err", clip(err.Error(), 300))
	}
}
