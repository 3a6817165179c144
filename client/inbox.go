package client

import (
	"errors"
	"sync"
	"time"
)

// An inbox normally buffers a few messages and then applies back-pressure. It grows when the peer must be read from:
// during the closing handshake, and while a write is blocked, since the peer may not read until its own write
// completes.
const (
	inboxSize         = 4
	maxInboxBytes     = 64 << 20 // limit of a grown inbox; each message counts its length plus perMessage
	perMessage        = 64
	stallPollInterval = 100 * time.Millisecond
	stallTimeout      = 30 * time.Second // a write blocked for this long on a full inbox fails the connection
)

// errUnread ends a connection on which the application keeps sending without reading.
var errUnread = errors.New("a message does not leave: the peer waits until its own are read")

// An inbox buffers received messages until the application reads them.
type inbox struct {
	ready   chan struct{} // signaled while there are messages to take
	notFull chan struct{} // signaled when there may be room for another message

	mu      sync.Mutex
	list    []Message
	initial [inboxSize]Message // initial backing array of list
	bytes   int
	grown   bool // the inbox may hold up to maxInboxBytes until it is next empty
	closing bool // the connection is closing, so the inbox may hold up to maxInboxBytes from now on
}

func (b *inbox) open() { b.ready, b.notFull = make(chan struct{}, 1), make(chan struct{}, 1) }

// put appends m, or returns false if the inbox is full.
func (b *inbox) put(m Message) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.list) >= inboxSize && (!b.grown && !b.closing || b.bytes >= maxInboxBytes) {
		return false
	}
	b.append(m)
	return true
}

// force appends m even if the inbox is full.
func (b *inbox) force(m Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.append(m)
}

// append adds m to the inbox. The caller holds mu.
func (b *inbox) append(m Message) {
	if len(b.list) == 0 {
		b.list = b.initial[:0]
	}
	b.list = append(b.list, m)
	b.bytes += len(m.Data) + perMessage
	signal(b.ready)
}

// size returns the number of messages and the sum of their lengths.
func (b *inbox) size() (messages, bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.list), b.bytes - len(b.list)*perMessage
}

// take removes the oldest message, or returns false if there is none.
func (b *inbox) take() (Message, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.list) == 0 {
		return Message{}, false
	}
	m := b.list[0]
	b.list[0] = Message{} // drop the reference, since the data now belongs to the application
	b.list = b.list[1:]
	b.bytes -= len(m.Data) + perMessage
	if len(b.list) > 0 {
		signal(b.ready)
	} else {
		b.grown = false
	}
	signal(b.notFull)
	return m, true
}

// peek returns the oldest message without removing it.
func (b *inbox) peek() (m Message, ok bool) {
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

// grow raises the limit to maxInboxBytes, permanently if the connection is closing.
func (b *inbox) grow(closing bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.grown, b.closing = true, b.closing || closing
	signal(b.notFull)
}

// signal wakes the receiver of c, a channel with a buffer of one, without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// deliver blocks until the inbox accepts m, and returns false if the connection ends first.
func (c *Conn) deliver(m Message) bool {
	if c.inbox.put(m) {
		return true
	}
	c.held.Store(true)
	defer func() {
		c.noteReceived()
		c.held.Store(false)
	}()
	tick := time.NewTicker(stallPollInterval)
	defer tick.Stop()
	last, since := c.sendProgress(), time.Now()
	for !c.inbox.put(m) {
		select {
		case <-c.inbox.notFull:
		case <-c.done:
			return false
		case <-tick.C:
			switch now := c.sendProgress(); {
			case now == (sendProgress{}) || now != last:
				last, since = now, time.Now()
			case time.Since(since) < stallTimeout:
				c.inbox.grow(false)
			default:
				c.lost(errUnread)
				return false
			}
		}
	}
	return true
}

// sendProgress is the progress of the message being sent, or zero if there is none.
type sendProgress struct{ unread, unsent int64 }

func (c *Conn) sendProgress() sendProgress {
	if len(c.lock) == 0 {
		return sendProgress{}
	}
	return sendProgress{1 + c.unread.Load(), c.unsent.Load()}
}
