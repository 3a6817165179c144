package client

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"sync"
	"time"
)

// positionHeader asks a service to name the places in its feed, and says the place that the client has. The first
// message of a service that can do so is the text U+F0FF "P" WORD NAME. From then on a text that begins like that names
// the place behind the message before it, and U+F0FF "G" WORD MILLISECONDS says that messages are missing. The
// application sees none of them (docs/reference/protocol.md).
const positionHeader = "Kz-Position"

const (
	markSign  = "\uf0ff"
	markBytes = len(markSign) + 1 + 16 // up to the end of WORD
)

// What a mark says.
const (
	noMark    byte = 0
	placeMark byte = 'P'
	gapMark   byte = 'G'
)

// UnknownGap is the State.Gap of a client of which nobody knows how long it was away.
const UnknownGap time.Duration = -1

// A place is where a [Client] is in a feed: behind the last message that it has taken.
type place struct {
	freed chan struct{} // has a token after free

	mu    sync.Mutex
	name  string // by the last mark; "" when there was none
	count int    // messages since
	hash  uint32 // of those
	said  bool   // to a server whose answer is not here: what follows is to come from there
}

// say is what a handshake tells of the place. A client that has one stays there until free.
func (p *place) say() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.said = p.name != ""
	if p.count == 0 {
		return p.name
	}
	return fmt.Sprintf("%s.%d.%08x", p.name, p.count, p.hash)
}

// free lets messages be taken again.
func (p *place) free() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.said {
		p.said = false
		signal(p.freed)
	}
}

func (p *place) isSaid() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.said
}

// take removes the next message from the inbox of c; false when there is none, or when the place is said and all is not
// set. The connection in use moves the place.
func (p *place) take(c *Conn, inUse, all bool) (m Message, mark byte, text string, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.said && !all {
		return m, noMark, "", false
	}
	if m, ok = c.inbox.take(); ok {
		if mark, text = c.mark(m); inUse {
			p.pass(m, mark, text)
		}
	}
	return m, mark, text, ok
}

// pass goes on to the place behind a message, which is a mark or the application's. Held lock: mu.
func (p *place) pass(m Message, mark byte, text string) {
	switch {
	case mark == placeMark:
		p.name, p.count, p.hash = text, 0, fnvOffset
	case mark == noMark && p.name != "":
		var n [4]byte
		binary.BigEndian.PutUint32(n[:], uint32(len(m.Data)))
		p.count++
		p.hash = fnv1a(fnv1a(p.hash, n[:]), m.Data)
	}
}

// mark reads m as a mark, whose text is what follows WORD. The first message of a connection decides whether it has marks.
func (c *Conn) mark(m Message) (mark byte, text string) {
	if !c.greeted {
		c.greeted = true
		if c.follows && greets(m) {
			c.word = string(m.Data[len(markSign)+1 : markBytes])
		}
	}
	if c.word == "" || !m.Text || len(m.Data) <= markBytes ||
		string(m.Data[:len(markSign)]) != markSign || string(m.Data[len(markSign)+1:markBytes]) != c.word {
		return noMark, ""
	}
	if mark = m.Data[len(markSign)]; mark != placeMark && mark != gapMark {
		return noMark, ""
	}
	return mark, string(m.Data[markBytes:])
}

// greets reports whether m, the first message of a connection, is a mark.
func greets(m Message) bool {
	return m.Text && len(m.Data) > markBytes && string(m.Data[:len(markSign)+1]) == markSign+string(placeMark)
}

// away is how long the client was away, by the text of a mark.
func away(text string) time.Duration {
	ms, err := strconv.ParseUint(text, 10, 40)
	if err != nil || ms == 0 {
		return UnknownGap
	}
	return time.Duration(ms) * time.Millisecond
}

const fnvOffset = 2166136261

// fnv1a goes on with a hash of FNV-1a.
func fnv1a(h uint32, data []byte) uint32 {
	for _, b := range data {
		h = (h ^ uint32(b)) * 16777619
	}
	return h
}
