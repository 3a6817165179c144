package client

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

// A backlog holds the messages that a lost resumable session had queued but never sent, so that a [Client] can send
// them on its next connection. The flow-control window of that session bounds their size.
type backlog struct {
	count atomic.Int64  // the number of messages in reclaimed and queue
	turn  chan struct{} // a lock, held by the goroutine that is sending
	queue []Message     // messages to send; only the goroutine that holds the turn lock may use it

	mu        sync.Mutex
	reclaimed []Message // messages taken from a lost session; they are sent before those in queue
}

// reclaim moves the messages that conn will never send into the backlog.
func (b *backlog) reclaim(conn *Conn) {
	if conn.session == nil {
		return
	}
	unsent := conn.session.takeUnsent()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reclaimed = append(b.reclaimed, unsent...)
	b.count.Add(int64(len(unsent)))
}

// flush writes the backlog to conn. It returns nil once all messages have been written.
func (b *backlog) flush(ctx context.Context, conn *Conn) error {
	if b.count.Load() == 0 {
		return nil
	}
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	b.mu.Lock()
	b.queue, b.reclaimed = slices.Concat(b.reclaimed, b.queue), nil
	b.mu.Unlock()
	for len(b.queue) > 0 {
		if err := conn.Write(ctx, b.queue[0]); err != nil { // on an error, the peer has not received the whole message
			return err
		}
		b.queue = b.queue[1:]
		b.count.Add(-1)
	}
	b.queue = nil
	return nil
}

// isEmpty waits for a flush in progress, and reports whether all messages have been written.
func (b *backlog) isEmpty() bool {
	b.turn <- struct{}{}
	defer func() { <-b.turn }()
	return b.count.Load() == 0
}

// opened reports a new connection to the handler. Messages that the handler sends, such as a login, go ahead of the
// backlog.
func (c *Client) opened(conn *Conn, moved bool) {
	c.inOpenHandler.Store(true)
	c.h.State(State{Phase: Open, URI: c.uri, Member: conn.URI(), Conn: conn, Moved: moved})
	c.inOpenHandler.Store(false)
	if c.backlog.count.Load() > 0 {
		c.left.Go(func() { _ = c.backlog.flush(context.Background(), conn) }) // after an error, unsent messages wait for the next connection
	}
}

// takeUnsent removes and returns the queued messages that were never written to a connection. It returns nil unless the
// session is ending, has ended or is disconnected.
func (s *resumable) takeUnsent() []Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasSuccessor = false
	if s.closing != nil || !s.isAway.Load() && !s.isRefused && !s.conn.over() {
		return nil
	}
	unsent := slices.Clone(s.outbox[s.sent:])
	for _, m := range unsent {
		s.outboxCost -= len(m.Data) + messageCost
	}
	s.outbox = s.outbox[:s.sent]
	return unsent
}
