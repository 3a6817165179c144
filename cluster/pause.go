package cluster

import (
	"encoding/binary"
	"time"
)

// A member is silent while an upgrade replaces its program, and memberlist soon finds it dead. So the member announces the
// pause on its links, and the others put off that verdict until it has had time to refute it. Its links count as down as
// in any silence, which sends new clients elsewhere. Releases that do not know the announcement skip it.

const (
	maxPause    = 2 * time.Minute // the longest that a member is believed
	returnGrace = 3 * time.Second // from the end of a pause until gossip has caught up
)

// announcement is the heartbeat of a member that may be silent for d.
func announcement(d time.Duration) []byte {
	return binary.BigEndian.AppendUint32([]byte{pauseBeat, 4}, uint32(min(d, maxPause).Milliseconds()))
}

// announcePause tells the other members that this one may be silent for d, unless end is called before.
func (c *Cluster) announcePause(d time.Duration) (end func()) {
	c.reg.excuseAll(d)
	c.links.setPauseEnd(time.Now().Add(d))
	for _, s := range c.links.streams() {
		_, _ = c.links.writeBeat(s, c.links.load.Load()) // the link's own goroutine notices a failure
	}
	return func() {
		c.links.setPauseEnd(time.Time{})
		c.reg.excuseAll(returnGrace)
	}
}

func (l *links) setPauseEnd(end time.Time) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.pauseEnd = end
}

// streams returns the connections of all links.
func (l *links) streams() (list []*stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.byName {
		if k.conn != nil {
			list = append(list, k.conn)
		}
	}
	return list
}

// excuse keeps a member from being declared dead for d from now.
func (r *registry) excuse(of life, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.slots[of.name]; s != nil && s.meta.instance == of.instance {
		s.excusedUntil = time.Now().Add(d)
	}
}

// excuseAll does that for every member.
func (r *registry) excuseAll(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deafUntil = time.Now().Add(d)
}
