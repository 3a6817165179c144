package cluster

import (
	"encoding/binary"
	"time"
)

// A member is silent while a binary upgrade replaces its process, so memberlist would soon declare it dead. The member
// therefore announces the pause on its heartbeat connections, and the other members wait longer before they declare it
// dead. They still treat those connections as down, so new clients are sent elsewhere.

const (
	maxPause    = 2 * time.Minute // the longest pause that a member may announce
	returnGrace = 3 * time.Second // the time after a pause for gossip to catch up
)

// announcement returns the heartbeat message by which a member announces that it may be silent for d.
func announcement(d time.Duration) []byte {
	return binary.BigEndian.AppendUint32([]byte{pauseBeat, 4}, uint32(min(d, maxPause).Milliseconds()))
}

// announcePause tells the other members that this one may be silent for up to d. Calling end cancels the pause.
func (c *Cluster) announcePause(d time.Duration) (end func()) {
	c.reg.excuseAll(d)
	c.links.setPauseEnd(time.Now().Add(d))
	for _, s := range c.links.streams() {
		_, _ = c.links.writeBeat(s, c.links.load.Load()) // ignore the error: the link's own goroutine handles failures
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

// streams returns the open heartbeat connections to all other members.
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

// excuseAll keeps all members from being declared dead for d from now.
func (r *registry) excuseAll(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deafUntil = time.Now().Add(d)
}
