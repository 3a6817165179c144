package session

import (
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A Shared is a burst of messages on its way to many channels. Each framing
// is encoded once, whatever the number of receivers, and leaves in one write
// per receiver.
//
// It is built by one goroutine ([Shared.Add], or a [Gathering]) and read-only
// from the moment it is handed to a channel or to another loop. The framings
// other than RFC 6455 are made by the first loop that has a receiver for them
// ([Shared.As]).
// A Shared must not be copied.
type Shared struct {
	Messages []SharedMessage
	// Copied makes each receiver that is slow queue a copy, which counts for the
	// bound of all conns together. It is for bursts that a receiver may take as
	// long as it likes to read: each could keep another one in memory.
	Copied    bool
	Positions *Positions                           // nil unless clients can resume the feed
	Frames    []byte                               // all messages as unmasked RFC 6455 frames
	others    [Framings + 3]atomic.Pointer[framed] // the last are compressed, marked, and both

	payload uint64 // bytes of all messages
	first   alike
	rest    []alike
}

// An alike is how many messages of a burst have one kind and size, as a [Flow] counts
// them: most bursts have but one.
type alike struct {
	kind, class uint8
	n           uint32
}

// count notes a message, so that each receiver is counted in one step.
func (m *Shared) count(op wsproto.Opcode, size int) {
	m.payload += uint64(size)
	k := alike{uint8(op & 1), uint8(sizeClass(int64(size))), 1}
	if m.first.n == 0 {
		m.first = k
		return
	}
	if m.first.kind == k.kind && m.first.class == k.class {
		m.first.n++
		return
	}
	for i := range m.rest {
		if c := &m.rest[i]; c.kind == k.kind && c.class == k.class {
			c.n++
			return
		}
	}
	m.rest = append(m.rest, k)
}

// Framings is the number of other framings that a burst can have: event streams, and
// emulated WebSockets in six encodings.
const Framings = 7

// A framed is a burst in another framing.
type framed struct {
	once sync.Once
	b    []byte
}

// A SharedMessage is one message of a burst. Payload is owned by the burst.
type SharedMessage struct {
	Op      wsproto.Opcode // Text or Binary
	Payload []byte
}

// Add appends a message. payload is copied. A burst of one message takes the
// memory it needs and no more; for several there is [Gathering].
func (m *Shared) Add(op wsproto.Opcode, payload []byte) {
	if m.Frames == nil {
		m.Frames = make([]byte, 0, wsproto.HeaderLen(int64(len(payload)))+len(payload))
	}
	m.Frames = wsproto.AppendHeader(m.Frames, op, true, false, int64(len(payload)))
	start := len(m.Frames)
	m.Frames = append(m.Frames, payload...)
	m.Messages = append(m.Messages, SharedMessage{op, m.Frames[start:len(m.Frames):len(m.Frames)]})
	m.count(op, len(payload))
}

// Len is the number of bytes the burst has as RFC 6455 frames.
func (m *Shared) Len() int { return len(m.Frames) }

// Footprint is about the number of bytes of memory that the burst takes: its
// frames and the list of its messages.
func (m *Shared) Footprint() int { return footprint(len(m.Frames), len(m.Messages)) }

func footprint(frames, messages int) int { return frames + messages*messageSize }

// messageSize is the memory of a SharedMessage in bytes.
const messageSize = 32

// A Gathering collects messages of which one burst is made. The burst's memory
// is allocated once, when it is complete; until then it is borrowed from a
// pool. The zero value is empty. It belongs to one goroutine.
type Gathering struct {
	frames *buffers.Buffer // nil when empty
	marks  []mark
}

// A mark is a message of a gathering; it ends at that index of the frames.
type mark struct {
	op   wsproto.Opcode
	size int
	end  int
}

// maxMarks bounds the list that an empty gathering keeps.
const maxMarks = 1024

// Add appends a message. payload is copied.
func (g *Gathering) Add(op wsproto.Opcode, payload []byte) {
	g.frames = buffers.Grow(g.frames, wsproto.MaxHeader+len(payload))
	g.frames.B = wsproto.AppendHeader(g.frames.B, op, true, false, int64(len(payload)))
	g.frames.B = append(g.frames.B, payload...)
	g.marks = append(g.marks, mark{op, len(payload), len(g.frames.B)})
}

// Empty reports whether no message was added since the last Move.
func (g *Gathering) Empty() bool { return g.frames == nil }

// Footprint is what the burst's [Shared.Footprint] will be.
func (g *Gathering) Footprint() int {
	if g.frames == nil {
		return 0
	}
	return footprint(len(g.frames.B), len(g.marks))
}

// Move makes m, which is empty, the burst of all messages and empties g.
func (g *Gathering) Move(m *Shared) {
	if g.frames == nil {
		return
	}
	m.Frames = append(make([]byte, 0, len(g.frames.B)), g.frames.B...)
	m.Messages = make([]SharedMessage, len(g.marks))
	for i, k := range g.marks {
		m.Messages[i] = SharedMessage{k.op, m.Frames[k.end-k.size : k.end : k.end]}
		m.count(k.op, k.size)
	}
	buffers.Put(g.frames)
	g.frames, g.marks = nil, g.marks[:0]
	if cap(g.marks) > maxMarks {
		g.marks = nil
	}
}

// Send puts p, which is m in one of its framings, on its way to one receiver.
func (m *Shared) Send(t Transport, p []byte) {
	if m.Copied {
		t.Send(p)
	} else {
		t.Lend(p)
	}
}

// As is the burst in framing number i, which write appends. It is made once, and again after [Shared.Forget]. Safe for any
// goroutine.
func (m *Shared) As(i int, write func(dst []byte, m *Shared) []byte) []byte {
	f := m.others[i].Load()
	for f == nil {
		m.others[i].CompareAndSwap(nil, new(framed))
		f = m.others[i].Load()
	}
	f.once.Do(func() { f.b = write(make([]byte, 0, len(m.Frames)+8*len(m.Messages)+m.Positions.sizeHint()), m) })
	return f.b
}

// Forget drops the framings that [Shared.As] has made: a burst that is kept has its payloads in memory once. Safe for any
// goroutine.
func (m *Shared) Forget() {
	for i := range m.others {
		if f := &m.others[i]; f.Load() != nil {
			f.Store(nil)
		}
	}
}
