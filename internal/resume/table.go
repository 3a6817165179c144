package resume

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// Options are those of one service. A session keeps the ones with which it began, because its client has been told them.
type Options struct {
	Grace  time.Duration // how long a session waits for its client
	Window int           // bytes that are kept in each direction
	Stats  *Stats

	Silence time.Duration // of a connected WebSocket client, after which its grace period begins; 0 for never

	// These apply only when a session begins.
	EventIDs    mode.EventIDs
	Credentials mode.Credentials
}

// A Registry knows which loop of the process has a session.
type Registry struct {
	Owner  uint64 // see [ID]; set before the first session
	Budget Budget // the same

	orphans Stats    // of sessions whose service has lost kz:client.grace in an upgrade
	shards  sync.Map // *Table by shard. After an upgrade a table also has the shards of the loops that it continues
	tables  atomic.Pointer[[]*Table]

	absences absenceIndex
}

// Locate returns the index of the loop that has the session, if any has. It reports false if the ID is not of this
// process or of one that it has replaced.
func (r *Registry) Locate(id ID) (loop int, ok bool) {
	t, ok := r.shards.Load(shardOf(id.Key))
	if !ok {
		return 0, false
	}
	return t.(*Table).w.Index, true
}

// A Table has the sessions of one loop.
type Table struct {
	registry *Registry
	w        *session.Worker
	shard    uint32

	// By ID.Key. A single map of interface values would take half as much again.
	sockets map[uint64]*Socket
	streams map[uint64]*Stream

	credentials map[uint64]Credentials // of the sessions that have any
	mcpSessions map[uint64]MCPSession  // of the GET streams of MCP sessions
	signers     map[uint64]*signer     // of the streams that have a key

	owingAcks  []*Socket // whose client is owed an acknowledgement when ackDelay is over
	scratch    []byte
	unrecorded int // where the part of scratch begins that a stream has yet to add to its history
	frame      wsproto.Frame

	evictable  evictionHeap
	oldest     atomic.Int64 // rank of the first in evictable, for other loops
	isShedding atomic.Bool  // another loop has posted a call of shed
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

// Registry returns that of the process.
func (t *Table) Registry() *Registry { return t.registry }

// Len returns the number of sessions, those that linger included.
func (t *Table) Len() int { return len(t.sockets) + len(t.streams) }

// Find returns nil if the table has no such session.
func (t *Table) Find(id ID) Session {
	if s, ok := t.sockets[id.Key]; ok {
		return s
	}
	if s, ok := t.streams[id.Key]; ok {
		return s
	}
	return nil
}

// add gives s an ID and a secret.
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
