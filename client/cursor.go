package client

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"sync"
	"time"
)

// positionHeader requests position markers from a service, and carries the client's current position. A service that
// supports them first sends the text U+F0FF "P" TOKEN ID. After that, a text with the same prefix gives the position of
// the preceding message, and U+F0FF "G" TOKEN MILLISECONDS reports a gap. Markers are hidden from the application
// (docs/reference/protocol.md).
const positionHeader = "Kz-Position"

const (
	markSign  = "\uf0ff"
	markBytes = len(markSign) + 1 + 16 // length of a position marker's prefix: the sign, the kind and a 16-byte token
)

// The kinds of marker, a control message that gives the client's position in a feed or reports a gap in the feed.
const (
	noMark       byte = 0
	positionMark byte = 'P'
	gapMark      byte = 'G'
)

// UnknownGap is the State.Gap when it is not known how long the client was disconnected.
const UnknownGap time.Duration = -1

// A cursor is the position of a [Client] in a feed: after the last message that it consumed.
type cursor struct {
	unpinned chan struct{} // signaled when unpin releases the cursor

	mu     sync.Mutex
	id     string // the position in the last marker received; "" if there was none
	count  int    // the number of messages consumed since the last position marker
	hash   uint32 // the hash of the messages consumed since the last position marker
	pinned bool   // a pending handshake has sent this position to a server, so the cursor must not advance
}

// pin returns the feed position to send in a handshake, or "" if there is none. A returned position freezes the cursor
// until unpin is called, so that no message is delivered twice.
func (p *cursor) pin() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pinned = p.id != ""
	if p.count == 0 {
		return p.id
	}
	return fmt.Sprintf("%s.%d.%08x", p.id, p.count, p.hash)
}

// unpin lets messages be consumed again.
func (p *cursor) unpin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pinned {
		p.pinned = false
		signal(p.unpinned)
	}
}

func (p *cursor) isPinned() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pinned
}

// take removes the next message from the inbox of c. ok is false if the inbox is empty, or if the cursor is pinned and
// force is not set. The cursor advances only if inUse says that c is the client's current connection.
func (p *cursor) take(c *Conn, inUse, force bool) (m Message, mark byte, text string, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pinned && !force {
		return m, noMark, "", false
	}
	m, ok = c.inbox.take()
	if ok {
		mark, text = c.mark(m)
		if inUse {
			p.advance(m, mark, text)
		}
	}
	return m, mark, text, ok
}

// advance moves the cursor past a marker or an application message. The caller holds mu.
func (p *cursor) advance(m Message, mark byte, text string) {
	switch {
	case mark == positionMark:
		p.id, p.count, p.hash = text, 0, fnvOffset
	case mark == noMark && p.id != "":
		var n [4]byte
		binary.BigEndian.PutUint32(n[:], uint32(len(m.Data)))
		p.count++
		p.hash = fnv1a(fnv1a(p.hash, n[:]), m.Data)
	}
}

// mark parses m as a position or gap marker, and returns its kind and value, or noMark for an ordinary message. A
// connection has markers only if its first message is a position marker.
func (c *Conn) mark(m Message) (mark byte, text string) {
	if !c.greeted {
		c.greeted = true
		if c.follows && isFirstMark(m) {
			c.word = string(m.Data[len(markSign)+1 : markBytes])
		}
	}
	if c.word == "" || !m.Text || len(m.Data) <= markBytes ||
		string(m.Data[:len(markSign)]) != markSign || string(m.Data[len(markSign)+1:markBytes]) != c.word {
		return noMark, ""
	}
	mark = m.Data[len(markSign)]
	if mark != positionMark && mark != gapMark {
		return noMark, ""
	}
	return mark, string(m.Data[markBytes:])
}

// isFirstMark reports whether m, the first message of a connection, is a marker.
func isFirstMark(m Message) bool {
	return m.Text && len(m.Data) > markBytes && string(m.Data[:len(markSign)+1]) == markSign+string(positionMark)
}

// parseGap returns the duration in the text of a gap marker.
func parseGap(text string) time.Duration {
	ms, err := strconv.ParseUint(text, 10, 40)
	if err != nil || ms == 0 {
		return UnknownGap
	}
	return time.Duration(ms) * time.Millisecond
}

const fnvOffset = 2166136261

// fnv1a adds data to the FNV-1a hash h.
func fnv1a(h uint32, data []byte) uint32 {
	for _, b := range data {
		h = (h ^ uint32(b)) * 16777619
	}
	return h
}
