package gateway

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/reload/takeover"
	"github.com/kzfast/kzfast/internal/session"
)

// A loopState is a keptLoop with its columns decoded into slices.
type loopState struct {
	keptLoop
	streams       []accept.KeptStream
	conversations []session.Kept
	services      []keptService

	// Of a state that is written to a spool.
	spool        *gob.Encoder
	spooledFiles []int         // of the conversations that are in it
	batch        columns.Table // whose memory all batches use in turn
}

// A keptSpool says where version 2 of the state has the streams and conversations of a loop.
type keptSpool struct {
	FD                     int            // of a [takeover.Spool] with a sequence of keptBatch
	Streams, Conversations int            // how many it holds
	Lent                   *columns.Table // of keptLent
}

// A keptBatch is a part of a spool.
type keptBatch struct{ Streams, Conversations *columns.Table }

// batchSize is the number of rows in a keptBatch.
const batchSize = 512

// A keptLent is the field Lent of a stream. All are in one table, which has a message for many clients only once.
type keptLent struct {
	Stream int
	Chunks []engine.KeptChunk
}

// openSpool makes l write its streams and conversations to a new file, which the caller has to close.
func (l *loopState) openSpool() (fd int, err error) {
	file, err := takeover.NewSpool()
	if err != nil {
		return -1, err
	}
	l.Spool, l.spool = &keptSpool{FD: int(file)}, gob.NewEncoder(file)
	return int(file), nil
}

// add appends a conversation.
func (l *loopState) add(k *session.Kept) error {
	l.conversations = append(l.conversations, *k)
	if l.spool == nil || len(l.conversations) < batchSize {
		return nil
	}
	return l.spoolConversations()
}

func (l *loopState) spoolConversations() error {
	batch := &keptBatch{Conversations: l.batch.Set(l.conversations)}
	l.Spool.Conversations += len(l.conversations)
	l.spooledFiles = appendFiles(l.spooledFiles, l.conversations)
	l.conversations = l.conversations[:0]
	return l.spool.Encode(batch)
}

func (l *loopState) spoolStreams() error {
	var lent []keptLent
	for i := range l.streams {
		if c := &l.streams[i].Conn; c.Lent != nil {
			lent, c.Lent = append(lent, keptLent{i, c.Lent}), nil
		}
	}
	l.Spool.Streams, l.Spool.Lent = len(l.streams), columns.Of(lent)
	for batch := range slices.Chunk(l.streams, batchSize) {
		if err := l.spool.Encode(&keptBatch{Streams: l.batch.Set(batch)}); err != nil {
			return err
		}
	}
	return nil
}

func (l *loopState) encode() ([]byte, error) {
	l.Services = columns.Of(l.services)
	if l.spool == nil {
		l.Streams, l.Conversations = columns.Of(l.streams), columns.Of(l.conversations)
	} else if err := cmp.Or(l.spoolConversations(), l.spoolStreams()); err != nil {
		return nil, fmt.Errorf("state not written: %w", err)
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(&l.keptLoop)
	return b.Bytes(), err
}

func (l *loopState) decode(b []byte) error {
	if err := decode(b, &l.keptLoop); err != nil {
		return err
	}
	err := cmp.Or(columns.Into(l.Streams, &l.streams), columns.Into(l.Conversations, &l.conversations), columns.Into(l.Services, &l.services))
	l.Streams, l.Conversations, l.Services = nil, nil, nil
	if err != nil || l.Spool == nil {
		return err
	}
	return l.readSpool()
}

func (l *loopState) readSpool() error {
	l.streams, l.conversations = make([]accept.KeptStream, 0, l.Spool.Streams), make([]session.Kept, 0, l.Spool.Conversations)
	in := gob.NewDecoder(takeover.Spool(l.Spool.FD).Reader())
	b := keptBatch{new(columns.Table), new(columns.Table)}
	for len(l.streams) < l.Spool.Streams || len(l.conversations) < l.Spool.Conversations {
		b.Streams.Reset()
		b.Conversations.Reset()
		if err := in.Decode(&b); err != nil {
			return fmt.Errorf("spool of the state: %w", err)
		}
		if err := cmp.Or(columns.Append(b.Streams, &l.streams), columns.Append(b.Conversations, &l.conversations)); err != nil {
			return err
		}
	}
	var lent []keptLent
	err := columns.Into(l.Spool.Lent, &lent)
	for _, k := range lent {
		if k.Stream < 0 || k.Stream >= len(l.streams) {
			return errors.New("spool of the state: queued bytes of no stream")
		}
		l.streams[k.Stream].Conn.Lent = k.Chunks
	}
	l.Spool = nil // its file is among the unknownFiles
	return err
}

// conns yields the conn of each stream.
func (l *loopState) conns(yield func(*engine.Kept) bool) {
	for i := range l.streams {
		if !yield(&l.streams[i].Conn) {
			return
		}
	}
}

// files returns the descriptors that the new process inherits with l.
func (l *loopState) files() []int {
	list := append(make([]int, 0, len(l.streams)+len(l.spooledFiles)+2), l.spooledFiles...)
	for k := range l.conns {
		if k.FD >= 0 {
			list = append(list, k.FD)
		}
	}
	list = appendFiles(list, l.conversations)
	for _, s := range l.services {
		list = append(list, filesOf(s.What)...)
	}
	if l.Spool != nil {
		list = append(list, l.Spool.FD)
	}
	if l.Poller != nil {
		list = append(list, l.Poller.FD)
	}
	return list
}

func appendFiles(list []int, conversations []session.Kept) []int {
	for i := range conversations {
		list = append(list, filesOf(conversations[i].What)...)
	}
	return list
}
