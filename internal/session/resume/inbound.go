package resume

import (
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// This file handles the messages that the client of a [Socket] sends. The link is read even while the service is
// paused, because it also carries acknowledgements. The window bounds how much can arrive meanwhile.

const (
	// messageOverhead is the number of bytes that each message takes of the flow-control window in addition to its
	// payload, so that the window also bounds the number of empty messages.
	messageOverhead = 16
	// ackDelay is the longest time for which an acknowledgement is delayed, so that it covers more messages.
	ackDelay = 4 * time.Second
)

// An inbox buffers the client's messages that the service has not received yet. A message is buffered completely before
// any of it is delivered, because a partial delivery could not be undone if the connection were lost.
//
//	delivered │ rest of the message being delivered │ complete messages │ incomplete message
//	         head                                 waiting             whole
type inbox struct {
	records              *buffers.Buffer
	head, waiting, whole int
	cost                 int // the window space used by the messages whose delivery has not begun
}

func (in *inbox) size() int {
	if in == nil || in.records == nil {
		return 0
	}
	return cap(in.records.B)
}

// costOf returns how many bytes of the flow-control window the frame f uses.
func costOf(f *wsproto.Frame) int {
	if f.Start() && f.Op != wsproto.OpContinuation {
		return messageOverhead + len(f.Data)
	}
	return len(f.Data)
}

// receive handles an application frame, or the client's end message (E).
func (s *Socket) receive(f *wsproto.Frame, isEnd bool) {
	whole := f.Op != wsproto.OpContinuation && f.Start() && f.Last()
	if s.Discards() || whole && s.in == nil && !s.is(paused) {
		s.take(f)
		return
	}
	if s.in == nil {
		s.in = new(inbox)
	}
	in := s.in
	in.cost += costOf(f)
	overflows := in.cost > s.options.Window && in.whole > in.waiting && !isEnd // a single message may exceed the window
	if overflows && !s.is(opening) {
		s.fail(errWindow)
		return
	}
	if in.records = replay.AppendRecord(in.records, f); f.Last() {
		in.whole = len(in.records.B)
	}
	if overflows && !s.is(linkPaused) {
		s.flags |= linkPaused
		s.link.Pause()
		s.flush()
	}
	s.deliver()
}

// deliver passes the complete messages in the inbox to the service, until the service pauses.
func (s *Socket) deliver() {
	var f wsproto.Frame
	in := s.in
	for in != nil && s.in == in && in.head < in.whole && !s.is(paused) {
		if in.head == in.waiting {
			in.beginMessage()
		}
		in.head = in.whole - len(replay.Records(in.records.B[in.head:in.whole]).Next(&f))
		s.take(&f)
	}
	if in != nil && s.in == in {
		s.compactInbox()
	}
	if !s.finishCloseIfDone() {
		s.account()
	}
}

// beginMessage advances in.waiting past the first complete message, which is about to be delivered.
func (in *inbox) beginMessage() {
	rest := replay.Records(in.records.B[in.waiting:in.whole])
	for f := (wsproto.Frame{}); !f.Last(); {
		rest = rest.Next(&f)
		in.cost -= costOf(&f)
	}
	in.waiting = in.whole - len(rest)
}

// compactInbox frees the records that have been delivered. Once all complete messages are delivered, it resumes reading
// from the link and sends a requested acknowledgement.
func (s *Socket) compactInbox() {
	in := s.in
	isDrained := in.head == in.whole
	if rest := in.records.B[in.head:]; len(rest) == 0 {
		buffers.Put(in.records)
		s.dropInbox()
	} else if in.head > len(rest) {
		in.records = buffers.Set(in.records, rest)
		in.head, in.waiting, in.whole = 0, in.waiting-in.head, in.whole-in.head
	}
	if !isDrained || s.link == nil {
		return
	}
	s.resumeLink()
	if s.is(ackOnDrain) {
		s.flags &^= ackOnDrain
		s.acknowledge()
	}
}

func (s *Socket) resumeLink() {
	if s.is(linkPaused) {
		s.flags &^= linkPaused
		s.link.Resume()
	}
}

// dropInbox discards the inbox. Its buffer is not returned to the pool, because the service may still be reading from
// it. If the inbox had paused the client's connection, reading resumes, so that a disconnect is noticed.
func (s *Socket) dropInbox() {
	s.in = nil
	s.resumeLink()
}

// cutInbox drops all buffered frames at or after offset, which must be inbox.waiting or inbox.whole.
func (s *Socket) cutInbox(offset int) {
	in := s.in
	replay.Records(in.records.B[offset:]).Each(func(f *wsproto.Frame) { in.cost -= costOf(f) })
	in.records.B, in.whole = in.records.B[:offset], offset
	if in.head == offset {
		s.dropInbox()
	}
}

// take delivers f to the service. A message counts as delivered from its first frame on, because the rest is already in
// the inbox.
func (s *Socket) take(f *wsproto.Frame) {
	if s.awaitsLastReplies() { // no message may follow the client's end message
		return
	}
	cost := costOf(f)
	if cost > len(f.Data) {
		s.In.Messages++
		if !s.is(refusing) {
			s.taken++
		}
	}
	s.In.Bytes += uint64(len(f.Data))
	if c, ok := s.controlIn(f); ok {
		s.In.Messages--
		s.In.Bytes -= uint64(len(f.Data))
		s.onClientEnd(c.closeCode())
		return
	}
	if s.Discards() {
		s.MarkIncomplete()
	} else {
		s.recv.Frame(s, f)
	}
	switch s.owed += int32(min(cost, s.options.Window)); {
	case int(s.owed) >= s.options.Window/4:
		s.acknowledge()
	case !s.is(ackTimed):
		s.table.acknowledgeLater(s)
	}
}

// controlIn parses f as a control message, and reports whether it is one with this session's secret.
func (s *Socket) controlIn(f *wsproto.Frame) (control, bool) {
	c, ok := parseControl(f)
	return c, ok && c.secret.equal(&s.secret)
}

// acknowledge tells the client how many of its messages have been delivered to the service.
func (s *Socket) acknowledge() {
	switch s.owed = 0; {
	case s.link == nil: // the client gets the count when it resumes
	case s.is(linkInMessage):
		s.flags |= ackDue
	default:
		s.flags &^= ackDue
		s.sendControl(s.countMessage(letterAck))
	}
}

// countMessage returns a control message with the number of delivered messages, in the table's scratch buffer. A leading
// zero says that the number is final.
func (s *Socket) countMessage(letter byte) []byte {
	text := append(appendSecretTag(s.table.scratch[:0], letter, &s.secret), ' ')
	if s.is(refusing) {
		text = append(text, '0')
	}
	return strconv.AppendUint(text, s.taken, 10)
}

// acknowledgeLater schedules an acknowledgement for s, on a timer that all sockets of the loop share.
func (t *Table) acknowledgeLater(s *Socket) {
	s.flags |= ackTimed
	if t.owingAcks = append(t.owingAcks, s); len(t.owingAcks) == 1 {
		t.w.Loop.After(ackDelay, t.flushAcks)
	}
}

// flushAcks sends the pending acknowledgements, in batches of session.PerTurn per turn of the loop.
func (t *Table) flushAcks() {
	owing := t.owingAcks
	t.owingAcks = nil
	var next func()
	next = func() {
		n := min(len(owing), session.PerTurn)
		for _, s := range owing[:n] {
			if s.flags &^= ackTimed; s.owed > 0 && s.State != session.StateEnded {
				s.acknowledge()
			}
		}
		if owing = owing[n:]; len(owing) > 0 {
			t.w.Loop.Post(next)
		}
	}
	next()
}

// Pause implements [session.Channel].
func (s *Socket) Pause() {
	s.flags |= paused
	s.Pauses()
}

// Resume implements [session.Channel]. Delivery continues in a posted call, so that the calling service is not
// reentered.
func (s *Socket) Resume() {
	s.flags &^= paused
	s.Resumes()
	if s.in == nil || s.is(drainPosted) {
		return
	}
	s.flags |= drainPosted
	s.Worker().Loop.Post(func() {
		if s.flags &^= drainPosted; s.isEndAcknowledged() {
			s.awaitClient() // restart the timeout, so that the service's delay does not count
		}
		s.deliver()
	})
}
