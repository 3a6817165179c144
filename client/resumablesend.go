package client

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// ackInterval is the longest delay before received messages are acknowledged. It stays below the 5 s that the gateway
// allows.
const ackInterval = 4 * time.Second

// write adds m to the outbox once the window has room, whether or not there is a link.
func (s *resumable) write(ctx context.Context, m Message) error {
	c := s.conn
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return ctx.Err()
	case <-c.done:
		return c.err
	}
	defer s.unblock()
	for ctx.Err() == nil && !c.over() {
		added, err := s.add(m)
		signal(s.wakeSender)
		if added || err != nil {
			return err
		}
		select {
		case <-s.hasRoom:
		case <-ctx.Done():
		case <-c.done:
		}
	}
	if c.over() {
		return c.err
	}
	return ctx.Err()
}

// add appends a copy of m to the outbox if the window has room, and reports whether it did.
func (s *resumable) add(m Message) (added bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing != nil {
		return false, errClosing
	}
	if s.conn.over() { // takeUnsent may have emptied the outbox already, so m would be lost
		return false, s.conn.err
	}
	if s.remoteEnd != nil { // the Write waits for the end, and reports it
		s.blocked = true
		return false, nil
	}
	if len(s.outbox) > 0 && s.outboxCost+len(m.Data)+messageCost > s.window {
		s.owesQuery, s.blocked = s.owesQuery || !s.blocked, true
		return false, nil
	}
	s.push(Message{m.Text, bytes.Clone(m.Data)})
	return true, nil
}

// push appends m to the outbox. The caller holds mu.
func (s *resumable) push(m Message) {
	s.outbox, s.outboxCost = append(s.outbox, m), s.outboxCost+len(m.Data)+messageCost
}

func (s *resumable) unblock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.blocked = false
}

// close queues the end-of-session message (E) after all other messages, even if the send window is full.
func (s *resumable) close(code wsproto.Code, reason string) {
	const maxReason = 123 // as in a Close frame
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")
	s.mu.Lock()
	s.closing = &CloseError{Code: code, Reason: reason}
	s.push(s.control('E', "%d %s", uint16(code), reason))
	s.mu.Unlock()
	signal(s.wakeSender)
	signal(s.hasRoom)
}

// acknowledge drops the messages that the gateway has acknowledged. text is its count of received messages, with a
// leading zero if it accepts no more.
func (s *resumable) acknowledge(text string) error {
	count, err := strconv.ParseUint(text, 10, 64)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || count < s.acknowledged || count-s.acknowledged > uint64(s.sent) {
		return fmt.Errorf("the gateway has counted %q messages, not %d to %d", text, s.acknowledged, s.acknowledged+uint64(s.sent))
	}
	n := int(count - s.acknowledged)
	for _, m := range s.outbox[:n] {
		s.outboxCost -= len(m.Data) + messageCost
	}
	clear(s.outbox[:n])
	s.outbox, s.sent, s.acknowledged = s.outbox[n:], s.sent-n, count
	if len(text) > 1 && text[0] == '0' {
		s.isRefused, s.sent = true, 0
	}
	signal(s.hasRoom)
	if s.remoteEnd != nil {
		signal(s.wakeSender)
	}
	return nil
}

// send writes messages and acknowledgements to link until link or ctx ends.
func (s *resumable) send(ctx context.Context, link *Conn) {
	tick := time.NewTicker(ackInterval)
	defer tick.Stop()
	s.mu.Lock()
	first := s.control('A', "%d", s.reported.messages) // shows the gateway that the client speaks the protocol
	s.mu.Unlock()
	for m, ok, isAckDue := first, true, false; ; m, ok = s.next(link, isAckDue) {
		if isAckDue = false; ok {
			if link.Write(ctx, m) != nil {
				return
			}
			continue
		}
		if s.isSettled() {
			link.sendClose(wsproto.CodeNormal, "")
			link.lost(errClosing)
			return
		}
		select {
		case <-s.wakeSender:
		case <-s.conn.inbox.notFull:
		case <-tick.C:
			isAckDue = true
		case <-ctx.Done():
			return
		}
	}
}

// next returns the message or acknowledgement to send now, if any. While a long message is arriving, periodic
// acknowledgements show the gateway that the client is alive.
func (s *resumable) next(link *Conn, isAckDue bool) (m Message, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.consumed()
	switch untold := taken.cost - s.reported.cost; {
	case s.isAnswerDue():
		s.remoteEnd.isAnswered = true
		return s.control('A', "%d", s.received.messages+1), true
	case s.remoteEnd != nil && s.remoteEnd.isAnswered:
	case untold >= uint64(s.window/4), isAckDue && (untold > 0 || link.in.isMidway.Load()):
		s.reported = taken
		return s.control('A', "%d", taken.messages), true
	case s.hasMessageToSend() && !s.isAway.Load():
		s.sent++
		return s.outbox[s.sent-1], true
	case s.owesQuery:
		s.owesQuery, s.reported = false, taken
		return s.control('Q', "%d", taken.messages), true
	}
	return m, false
}

// consumed counts the received messages that may be acknowledged, which are those that the application has read. While
// the application is blocked in Write or Close, unread messages count too, up to the limit of the inbox, because the
// backend could otherwise deadlock with it. The caller holds mu.
func (s *resumable) consumed() counters {
	unread, bytes := s.conn.inbox.size()
	if (s.blocked || s.closing != nil) && bytes < maxInboxBytes {
		return s.received
	}
	if uint64(unread) > s.received.messages-s.reported.messages {
		return s.reported
	}
	return counters{s.received.messages - uint64(unread), s.received.cost - uint64(bytes+unread*messageCost)}
}
