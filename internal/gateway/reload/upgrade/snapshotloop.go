package upgrade

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/snapshot/takeover"
)

// A LoopState is the snapshot of one event loop, with its tables decoded into slices.
type LoopState struct {
	wire.Loop
	StreamRows  []accept.KeptStream
	SessionRows []session.Snapshot
	ServiceRows []ServiceState

	// These fields are used only while the state is written to a spool file.
	spool        *gob.Encoder
	spooledFiles []int         // spooledFiles has the descriptors of the sessions that are written already.
	batch        columns.Table // batch is reused for each write, to save allocations.
}

// batchSize is how many saved connections or sessions are written to the temporary file at once.
const batchSize = 512

// A lentRow holds the shared buffers in one connection's send queue. They are all saved in one table, so that a
// broadcast message that is queued for many clients is stored only once.
type lentRow struct {
	Stream int
	Chunks []engine.KeptChunk
}

// OpenSpool creates a temporary file, to which l writes its connections and sessions in batches instead of encoding
// them all at once. The caller must close fd.
func (l *LoopState) OpenSpool() (fd int, err error) {
	file, err := takeover.NewSpool()
	if err != nil {
		return -1, err
	}
	l.Spool, l.spool = &wire.Spool{FD: int(file)}, gob.NewEncoder(file)
	return int(file), nil
}

// AddSession appends a session. If a spool file is open, sessions are written to it in batches.
func (l *LoopState) AddSession(k *session.Snapshot) error {
	l.SessionRows = append(l.SessionRows, *k)
	if l.spool == nil || len(l.SessionRows) < batchSize {
		return nil
	}
	return l.spoolSessions()
}

func (l *LoopState) spoolSessions() error {
	batch := &wire.Batch{Conversations: l.batch.Set(l.SessionRows)}
	l.Spool.Conversations += len(l.SessionRows)
	l.spooledFiles = appendFiles(l.spooledFiles, l.SessionRows)
	l.SessionRows = l.SessionRows[:0]
	return l.spool.Encode(batch)
}

func (l *LoopState) spoolStreams() error {
	var lent []lentRow
	for i := range l.StreamRows {
		if c := &l.StreamRows[i].Conn; c.Lent != nil {
			lent, c.Lent = append(lent, lentRow{i, c.Lent}), nil
		}
	}
	l.Spool.Streams, l.Spool.Lent = len(l.StreamRows), columns.Of(lent)
	for batch := range slices.Chunk(l.StreamRows, batchSize) {
		if err := l.spool.Encode(&wire.Batch{Streams: l.batch.Set(batch)}); err != nil {
			return err
		}
	}
	return nil
}

// Encode returns the gob encoding of l, after it has written any remaining rows to the spool file.
func (l *LoopState) Encode() ([]byte, error) {
	l.Services = columns.Of(l.ServiceRows)
	if l.spool == nil {
		l.Streams, l.Conversations = columns.Of(l.StreamRows), columns.Of(l.SessionRows)
	} else if err := cmp.Or(l.spoolSessions(), l.spoolStreams()); err != nil {
		return nil, fmt.Errorf("state not written: %w", err)
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(&l.Loop)
	return b.Bytes(), err
}

// Decode fills l from the result of Encode, and from the spool file to which that result refers.
func (l *LoopState) Decode(b []byte) error {
	if err := decode(b, &l.Loop); err != nil {
		return err
	}
	err := cmp.Or(columns.Into(l.Streams, &l.StreamRows), columns.Into(l.Conversations, &l.SessionRows), columns.Into(l.Services, &l.ServiceRows))
	l.Streams, l.Conversations, l.Services = nil, nil, nil
	if err != nil || l.Spool == nil {
		return err
	}
	return l.readSpool()
}

func (l *LoopState) readSpool() error {
	l.StreamRows, l.SessionRows = make([]accept.KeptStream, 0, l.Spool.Streams), make([]session.Snapshot, 0, l.Spool.Conversations)
	in := gob.NewDecoder(takeover.Spool(l.Spool.FD).Reader())
	b := wire.Batch{Streams: new(columns.Table), Conversations: new(columns.Table)}
	for len(l.StreamRows) < l.Spool.Streams || len(l.SessionRows) < l.Spool.Conversations {
		b.Streams.Reset()
		b.Conversations.Reset()
		if err := in.Decode(&b); err != nil {
			return fmt.Errorf("spool of the state: %w", err)
		}
		if err := cmp.Or(columns.Append(b.Streams, &l.StreamRows), columns.Append(b.Conversations, &l.SessionRows)); err != nil {
			return err
		}
	}
	var lent []lentRow
	err := columns.Into(l.Spool.Lent, &lent)
	for _, k := range lent {
		if k.Stream < 0 || k.Stream >= len(l.StreamRows) {
			return errors.New("spool of the state: queued bytes of no stream")
		}
		l.StreamRows[k.Stream].Conn.Lent = k.Chunks
	}
	l.Spool = nil // UnknownFiles now lists the spool file, so it gets closed.
	return err
}

// Conns iterates over the saved connections.
func (l *LoopState) Conns(yield func(*engine.Kept) bool) {
	for i := range l.StreamRows {
		if !yield(&l.StreamRows[i].Conn) {
			return
		}
	}
}

// Files returns the descriptors that the new process inherits with l.
func (l *LoopState) Files() []int {
	list := append(make([]int, 0, len(l.StreamRows)+len(l.spooledFiles)+2), l.spooledFiles...)
	for k := range l.Conns {
		if k.FD >= 0 {
			list = append(list, k.FD)
		}
	}
	list = appendFiles(list, l.SessionRows)
	for _, s := range l.ServiceRows {
		list = append(list, FilesOf(s.What)...)
	}
	if l.Spool != nil {
		list = append(list, l.Spool.FD)
	}
	if l.Poller != nil {
		list = append(list, l.Poller.FD)
	}
	return list
}

func appendFiles(list []int, sessions []session.Snapshot) []int {
	for i := range sessions {
		list = append(list, FilesOf(sessions[i].What)...)
	}
	return list
}

// A ServiceState is a service's state on one loop apart from its sessions, such as its idle backend connections.
type ServiceState struct {
	Name string
	What any
}

// FilesOf returns the descriptors that the saved state of a session or a service refers to.
func FilesOf(what any) []int {
	if f, ok := what.(interface{ Files() []int }); ok {
		return f.Files()
	}
	return nil
}
