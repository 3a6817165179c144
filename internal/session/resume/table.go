package resume

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/wsproto"
)

// Options holds the resumption settings of one service. A session keeps the options with which it began, because its
// client has been told their values.
type Options struct {
	Grace  time.Duration // how long a session waits for its client
	Window int           // bytes buffered for replay in each direction
	Stats  *Stats

	// Silence is how long a connected WebSocket client may be silent before its grace period begins. 0 means no limit.
	Silence time.Duration

	// EventIDs and Credentials apply only when a session begins.
	EventIDs    mode.EventIDs
	Credentials mode.Credentials
}

// A Registry finds the loop that owns a session.
type Registry struct {
	Owner  uint64 // this member's instance number, for [ID]; set before the first session begins
	Budget Budget // set before the first session begins

	orphans Stats    // counters for sessions whose service is no longer resumable after an upgrade
	shards  sync.Map // maps a shard to its *Table, including the shards of sessions restored in an upgrade
	tables  atomic.Pointer[[]*Table]

	absences absenceIndex
}

// Locate returns the index of the loop that would own the session id. It reports false if the ID was issued neither by
// this process nor by one that it has replaced.
func (r *Registry) Locate(id ID) (loop int, ok bool) {
	t, ok := r.shards.Load(shardOf(id.Key))
	if !ok {
		return 0, false
	}
	return t.(*Table).w.Index, true
}

// A Table holds the resumable sessions of one loop.
type Table struct {
	registry *Registry
	w        *session.Worker
	shard    uint32

	// The maps are keyed by ID.Key. Sockets and streams are kept apart, because one map of interface values would take
	// 50% more memory.
	sockets map[uint64]*Socket
	streams map[uint64]*Stream

	credentials map[uint64]Credentials // only for sessions that have credentials
	mcpSessions map[uint64]MCPSession  // only for the GET streams of MCP sessions
	signers     map[uint64]*signer     // only for streams that have a signing key

	owingAcks  []*Socket // sockets that send an acknowledgement when ackDelay has passed
	scratch    []byte
	unrecorded int // the offset in scratch of the data that a stream has not yet added to its history
	frame      wsproto.Frame

	evictable  evictionHeap
	oldest     atomic.Int64 // the lowest rank in evictable; read by other loops
	isShedding atomic.Bool  // another loop has asked this one to evict sessions; see postShed
}

// NewTable returns the table of the loop of w.
func (r *Registry) NewTable(w *session.Worker) *Table {
	t := &Table{registry: r, w: w, sockets: make(map[uint64]*Socket), streams: make(map[uint64]*Stream)}
	t.credentials, t.mcpSessions = make(map[uint64]Credentials), make(map[uint64]MCPSession)
	t.signers = make(map[uint64]*signer)
	t.oldest.Store(noRank)
	w.Reuse.OnPanic(func() { t.scratch, t.unrecorded, t.frame = nil, 0, wsproto.Frame{} })
	w.Reuse.AddScratch(&t.scratch)
	for taken := true; taken; {
		t.shard = w.Rand.Uint32()
		_, taken = r.shards.LoadOrStore(t.shard, t)
	}
	for {
		old, all := r.tables.Load(), []*Table{t}
		if old != nil {
			all = append(all, *old...)
		}
		if r.tables.CompareAndSwap(old, &all) {
			return t
		}
	}
}

// Registry returns the registry to which t belongs.
func (t *Table) Registry() *Registry { return t.registry }

// Len returns the number of sessions, including those that have ended but still linger.
func (t *Table) Len() int { return len(t.sockets) + len(t.streams) }

// Find returns the session with the given ID, or nil if the table has none.
func (t *Table) Find(id ID) Session {
	if s, ok := t.sockets[id.Key]; ok {
		return s
	}
	if s, ok := t.streams[id.Key]; ok {
		return s
	}
	return nil
}

// add gives s an ID and a secret, and adds it to the table.
func (t *Table) add(s Session, o *Options) {
	c := s.common()
	c.table, c.options, c.secret = t, o, newSecret()
	for taken := true; taken; {
		c.key = uint64(t.shard)<<32 | uint64(t.w.Rand.Uint32())
		taken = t.Find(ID{Key: c.key}) != nil
	}
	t.put(s)
}

func (t *Table) put(s Session) {
	switch s := s.(type) {
	case *Socket:
		t.sockets[s.key] = s
	case *Stream:
		t.streams[s.key] = s
	}
}
