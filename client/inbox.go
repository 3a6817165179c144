package client

import (
	"errors"
	"sync"
	"time"
)

// An inbox takes a few messages, and then the peer is held back. It takes many when the peer
// must be read from: as long as the connection closes, and while a message of ours does not leave,
// because the peer may read nothing before it has written.
const (
	fewMessages = 4
	manyBytes   = 64 << 20 // in all messages, each of which counts perMessage more than it has
	perMessage  = 64
	stuckCheck  = 100 * time.Millisecond
	stuckFor    = 30 * time.Second // with many messages unread, the connection is given up
)

// errUnread ends a connection on which the application sends much and reads nothing.
var errUnread = errors.New("a message does not leave: the peer waits until its own are read")

// An inbox holds the messages that have arrived until the application reads them.
type inbox struct {
	ready chan struct{} // has a token while there are messages
	room  chan struct{} // has a token after one was taken

	mu      sync.Mutex
	list    []Message
	few     [fewMessages]Message // where list begins
	bytes   int
	wide    bool // takes many, until it is empty
	closing bool // takes many, for good
}

func (b *inbox) open() { b.ready, b.room = make(chan struct{}, 1), make(chan struct{}, 1) }

// put adds m; false when the inbox is full.
func (b *inbox) put(m Message) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.list) >= fewMessages && (!b.wide && !b.closing || b.bytes >= manyBytes) {
		return false
	}
	if len(b.list) == 0 {
		b.list = b.few[:0]
	}
	b.list = append(b.list, m)
	b.bytes += len(m.Data) + perMessage
	signal(b.ready)
	return true
}

// take removes the oldest message; false when there is none.
func (b *inbox) take() (Message, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.list) == 0 {
		return Message{}, false
	}
	m := b.list[0]
	b.list[0] = Message{} // the application owns its data
	b.list = b.list[1:]
	b.bytes -= len(m.Data) + perMessage
	if len(b.list) > 0 {
		signal(b.ready)
	} else {
		b.wide = false
	}
	signal(b.room)
	return m, true
}

// first is the oldest message, which stays.
func (b *inbox) first() (m Message, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.list) == 0 {
		return m, false
	}
	return b.list[0], true
}

func (b *inbox) len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.list)
}

func (b *inbox) empty() bool { return b.len() == 0 }

// widen lets the inbox take many messages, for good when the connection closes.
func (b *inbox) widen(closing bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wide, b.closing = true, b.closing || closing
	signal(b.room)
}

// signal leaves a token for whoever waits.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// deliver waits until the inbox takes m; false when the connection ended meanwhile.
func (c *Conn) deliver(m Message) bool {
	if c.inbox.put(m) {
		return true
	}
	c.held.Store(true)
	defer func() {
		c.heard()
		c.held.Store(false)
	}()
	look := time.NewTicker(stuckCheck)
	defer look.Stop()
	last, since := c.sending(), time.Now()
	for !c.inbox.put(m) {
		select {
		case <-c.inbox.room:
		case <-c.done:
			return false
		case <-look.C:
			switch now := c.sending(); {
			case now == (sending{}) || now != last:
				last, since = now, time.Now()
			case time.Since(since) < stuckFor:
				c.inbox.widen(false)
			default:
				c.lost(errUnread)
				return false
			}
		}
	}
	return true
}

// sending tells how far the message has got that is being sent; zero when there is none.
type sending struct{ unread, unsent int64 }

func (c *Conn) sending() sending {
	if len(c.lock) == 0 {
		return sending{}
	}
	return sending{1 + c.unread.Load(), c.unsent.Load()}
}
