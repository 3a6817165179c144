package reverse

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/session"
)

// A link is a tunnel for many clients, as both ends have it. It belongs to its loop, and is the handler of its wire.
//
// All that it sends stays in its log until the peer acknowledges it. So its connection can be given up at the first
// suspicion, and a new one goes on where that has ended.
type link struct {
	id    string
	loop  *engine.Loop
	end   end
	since time.Time
	wire  *wire  // nil between two connections
	open  bool   // the peer has said how much it has, so that frames may go out
	over  bool   // for good
	part  []byte // of a frame
	// limit bounds the payload of a frame.
	limit int

	log      []byte // log[head:] is not acknowledged
	head     int
	unsent   int    // bytes at its end that wait for flush
	acked    uint64 // bytes before that
	received uint64
	told     uint64 // of received, to the peer

	flushed    time.Time // last
	streak     int       // see busy
	flushLater func()    // flush, made once

	streams map[uint32]*stream
	clients map[*Name]int // how many of them each name has
	blocked []*stream     // that wait for room, in turn

	beats  uint32
	silent int   // beats since the peer was heard
	closed int   // beats since the network has closed the connection, counted from 1; 0 if it has not
	cause  error // of that
}

// An end is what only one side does with a link.
type end interface {
	// heard takes a frame that is not for an open stream.
	heard(f frame) error
	// changed says that lives may answer otherwise.
	changed()
	// ended says that the link is over. Its streams are reset next.
	ended(why error)
}

const (
	// beatTime is the time between two looks at a link, the tick of a loop's clock. Every second is a sign of life.
	beatTime = session.Tick
	// suspicious is the number of beats of silence after which a connection may be dead. They are counted, and not timed:
	// a loop that was held up itself blames nobody.
	suspicious = 5

	// busyTime is how soon a frame follows another at once.
	busyTime = 50 * time.Microsecond

	// ackEvery is how many bytes are acknowledged without waiting for the next beat.
	ackEvery = 128 << 10
	// maxLog is how many bytes of data may lack their acknowledgement. A peer that has four times as many to acknowledge,
	// by frames that cannot wait, loses the link.
	maxLog = 16 << 20
	// restingLog is the room in bytes that the log of an idle link keeps.
	restingLog = 256 << 10
)

func beatsOf(d time.Duration) int { return int(d / beatTime) }

var (
	errBye    = errors.New("the other gateway has ended the tunnel")
	errSilent = errors.New("the other gateway has fallen silent")
	errNoAcks = errors.New("the other gateway acknowledges nothing")
	// errLost is the end of the conns in a tunnel that is over.
	errLost = fmt.Errorf("its tunnel is lost: %w", syscall.ECONNRESET)
)

func (k *link) init(id string, l *engine.Loop, e end) {
	k.id, k.loop, k.end, k.limit, k.since = id, l, e, maxFrame, time.Now()
	k.flushLater = k.flush
	k.streams, k.clients = make(map[uint32]*stream), make(map[*Name]int)
}

// lives reports whether the link has a connection on which the peer was heard lately.
func (k *link) lives() bool { return k.open && k.silent < suspicious }

// use makes w the connection of the link, in the place of the one before.
func (k *link) use(w *wire) {
	k.part, k.silent, k.open = nil, 0, false
	if k.wire != nil {
		k.wire.drop()
	}
	k.wire, w.up = w, k
	w.SetTimeout(0)
}

// goOn sends all again that comes behind the bytes which the peer has received.
func (k *link) goOn(received uint64) error {
	k.unsent = 0
	if err := k.acknowledged(received); err != nil {
		return err
	}
	k.open, k.closed, k.cause = true, 0, nil
	k.wire.SetLimit(5 * maxLog)
	k.unsent = len(k.log) - k.head
	k.flush()
	k.end.changed()
	k.wake()
	return nil
}

// send has a frame arrive once. It leaves at once, unless several have just done so: then those of all clients that the
// loop has heard from leave together, in one system call and one record of TLS.
func (k *link) send(f frame) {
	if k.over {
		return
	}
	first := k.unsent == 0
	k.log, k.unsent = f.append(k.log), k.unsent+headSize+len(f.payload)
	switch {
	case k.unsent >= maxData || first && !k.busy():
		k.flush()
	case first:
		k.loop.Post(k.flushLater)
	}
}

// busy reports whether so many frames have followed one another at once that more are likely to. Waiting for them costs
// three system calls.
func (k *link) busy() bool {
	if k.streak++; time.Since(k.flushed) > busyTime {
		k.streak = 0
	}
	return k.streak > 3
}

// flush gives the wire what waits. Without one, goOn sends it.
func (k *link) flush() {
	if k.open && k.unsent > 0 {
		k.wire.say(k.log[len(k.log)-k.unsent:])
	}
	k.unsent, k.flushed = 0, time.Now()
}

// hasRoom reports whether data may be sent.
func (k *link) hasRoom() bool { return k.open && !k.wire.Over() && len(k.log)-k.head < maxLog }

// wake has streams that wait for room go on while there is some.
func (k *link) wake() {
	for len(k.blocked) > 0 && k.hasRoom() {
		s := k.blocked[0]
		k.blocked[0], k.blocked = nil, k.blocked[1:]
		s.blocked, s.hasTurn = false, true
		s.conn.Writable()
		s.hasTurn = false
	}
}

// Data implements [session.Handler].
func (k *link) Data(p []byte) {
	suspected := k.silent >= suspicious
	if k.silent = 0; suspected {
		k.end.changed()
	}
	if len(k.part) > 0 {
		k.part = append(k.part, p...)
		p = k.part
	}
	whole := len(p)
	for w := k.wire; ; {
		f, n, err := cutFrame(p, k.limit)
		if n > 0 {
			p, err = p[n:], k.take(f, n)
		}
		if err != nil {
			k.finish(err)
		}
		if k.wire != w {
			return
		}
		if n == 0 {
			break
		}
	}
	if len(p) < whole || len(k.part) == 0 {
		k.part = append(k.part[:0], p...)
	}
	if k.received-k.told >= ackEvery {
		k.acknowledge()
	}
}

// take handles a frame of n bytes.
func (k *link) take(f frame, n int) error {
	switch {
	case f.kind == kindBye:
		return errBye
	case !k.open:
		return k.end.heard(f)
	case f.kind == kindAck && len(f.payload) >= 8:
		err := k.acknowledged(binary.BigEndian.Uint64(f.payload))
		k.wake()
		return err
	case f.kind < kindBind:
		return nil
	}
	k.received += uint64(n)
	if s := k.streams[f.stream]; s != nil && s.caller == nil && f.kind >= kindData {
		return s.heard(f)
	}
	return k.end.heard(f)
}

func (k *link) acknowledge() {
	var count [8]byte
	var room [headSize + len(count)]byte
	binary.BigEndian.PutUint64(count[:], k.received)
	k.wire.say(frame{kind: kindAck, payload: count[:]}.append(room[:0]))
	k.told = k.received
}

// acknowledged forgets what the peer has.
func (k *link) acknowledged(received uint64) error {
	if sent := k.acked + uint64(len(k.log)-k.head-k.unsent); received < k.acked || received > sent {
		return fmt.Errorf("the other gateway acknowledges %d bytes, not from %d to %d", received, k.acked, sent)
	}
	k.head += int(received - k.acked)
	if k.acked = received; k.head >= len(k.log)-k.head {
		k.log, k.head = k.log[:copy(k.log, k.log[k.head:])], 0
	}
	return nil
}

// beat gives a sign of life, and ends a link that has had none for so long: with its connection closed, or silent.
func (k *link) beat(closed, silent time.Duration) {
	k.beats++
	if k.closed > 0 {
		k.closed++
	}
	if k.beats%2 == 0 && k.open && !k.wire.Over() {
		k.acknowledge()
	}
	if len(k.log) == 0 && cap(k.log) > restingLog && k.beats%128 == 0 {
		k.log = nil
	}
	switch k.silent++; {
	case k.closed > beatsOf(closed)+1:
		k.finish(k.cause)
	case k.silent > beatsOf(silent):
		k.finish(errSilent)
	case len(k.log)-k.head > 4*maxLog:
		k.finish(errNoAcks)
	case k.silent == suspicious:
		k.end.changed()
	}
}

// Drained implements [session.Handler].
func (k *link) Drained() { k.wake() }

// Timeout implements [session.Handler]; a link has its beats instead.
func (k *link) Timeout() {}

// EOF implements [session.Handler].
func (k *link) EOF() { k.Closed(io.EOF) }

// Closed implements [session.Handler]: the link waits for its next connection.
func (k *link) Closed(err error) {
	k.wire.drop()
	k.wire, k.open, k.part = nil, false, nil
	k.cause, k.closed = cmp.Or(err, io.EOF), max(k.closed, 1)
	k.end.changed()
}

// finish ends the link and its streams.
func (k *link) finish(why error) {
	if k.over {
		return
	}
	k.flush()
	k.over, k.open = true, false
	if w := k.wire; w != nil {
		k.wire = nil
		w.sayNow(frame{kind: kindBye}.append(nil))
		w.leave()
	}
	k.end.ended(why)
	for _, s := range k.streams {
		s.lose()
	}
	k.log, k.blocked = nil, nil
}
