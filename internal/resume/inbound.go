package resume

import (
	"time"

	"github.com/kzfast/kzfast/internal/replay"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// This file has the way of messages from the client of a [Socket]. The link is read even while the service is paused,
// because acknowledgements travel on it too; the window bounds what arrives meanwhile.

const (
	// messageOverhead is added to the payload in the cost of a message, so that the window bounds empty ones too.
	messageOverhead = 16
	// ackDelay is how long an acknowledgement waits at most for more messages to cover.
	ackDelay = 4 * time.Second
)

// An inbox holds what the service has not been given yet. A message is collected before any of it is delivered, since
// half a message cannot be taken back.
//
//	delivered │ rest of the message being delivered │ complete messages │ incomplete message
//	         head                                 waiting             whole
type inbox struct {
	records              *buffers.Buffer
	head, waiting, whole int
	cost                 int // of the messages from waiting on
}

func (in *inbox) size() int {
	if in == nil || in.records == nil {
		return 0
	}
	return cap(in.records.B)
}

// costOf returns what f adds to the cost of its message.
func costOf(f *wsproto.Frame) int {
	if f.Start() && f.Op != wsproto.OpContinuation {
		return messageOverhead + len(f.Data)
	}
	return len(f.Data)
}

// receive handles an application frame, or an E.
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
	overflows := in.cost > s.options.Window && in.whole > in.waiting && !isEnd // a single message may be larger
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

// deliver gives the service what it takes of the complete messages in the inbox.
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

// beginMessage moves the first complete message out of those that wait.
func (in *inbox) beginMessage() {
	rest := replay.Records(in.records.B[in.waiting:in.whole])
	for f := (wsproto.Frame{}); !f.Last(); {
		rest = rest.Next(&f)
		in.cost -= costOf(&f)
	}
	in.waiting = in.whole - len(rest)
}

// compactInbox frees what has been delivered, and lets the client go on when that is everything.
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

// dropInbox leaves the records to the garbage collector, since the service may be looking at one. A link that the inbox has
// paused is read again, or the end of its client would go unnoticed.
func (s *Socket) dropInbox() {
	s.in = nil
	s.resumeLink()
}

// cutInbox drops what follows offset, which is inbox.waiting or inbox.whole.
func (s *Socket) cutInbox(offset int) {
	in := s.in
	replay.Records(in.records.B[offset:]).Each(func(f *wsproto.Frame) { in.cost -= costOf(f) })
	in.records.B, in.whole = in.records.B[:offset], offset
	if in.head == offset {
		s.dropInbox()
	}
}

// take gives f to the service. A message counts as taken from its first frame on, because the rest is safe in the inbox.
func (s *Socket) take(f *wsproto.Frame) {
	if s.awaitsLastReplies() { // nothing follows an E
		return
	}
	cost := costOf(f)
	if cost > len(f.Data) {
		s.taken++
		s.In.Messages++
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

// controlIn reports whether f is a control message of this session.
func (s *Socket) controlIn(f *wsproto.Frame) (control, bool) {
	c, ok := parseControl(f)
	return c, ok && c.secret.equal(&s.secret)
}

// acknowledge tells the client how many of its messages have been taken.
func (s *Socket) acknowledge() {
	switch s.owed = 0; {
	case s.link == nil: // its return is told
	case s.is(linkMidway):
		s.flags |= ackDue
	default:
		s.flags &^= ackDue
		s.sendControl(appendNumber(appendSecretTag(s.table.scratch[:0], letterAck, &s.secret), s.taken))
	}
}

// acknowledgeLater puts s on the one timer that the sockets of a loop share.
func (t *Table) acknowledgeLater(s *Socket) {
	s.flags |= ackTimed
	if t.owingAcks = append(t.owingAcks, s); len(t.owingAcks) == 1 {
		t.w.Loop.After(ackDelay, t.flushAcks)
	}
}

// flushAcks sends the acknowledgements that are owed, a slice in each turn of the loop.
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

// Resume implements [session.Channel]. Delivery goes on in a later call, because the service is the caller.
func (s *Socket) Resume() {
	s.flags &^= paused
	s.Resumes()
	if s.in == nil || s.is(drainPosted) {
		return
	}
	s.flags |= drainPosted
	s.Worker().Loop.Post(func() {
		if s.flags &^= drainPosted; s.isEndAcknowledged() {
			s.awaitClient() // the time that the service takes does not count
		}
		s.deliver()
	})
}
