package gateway

import (
	"bytes"
	"cmp"
	"encoding/gob"

	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
)

// A loopState is a keptLoop with its columns decoded into slices.
type loopState struct {
	keptLoop
	streams       []accept.KeptStream
	conversations []session.Kept
	services      []keptService
}

func (l *loopState) encode() ([]byte, error) {
	l.Streams, l.Conversations, l.Services = columns.Of(l.streams), columns.Of(l.conversations), columns.Of(l.services)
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
	return err
}

// files returns the descriptors that the new process inherits with l.
func (l *loopState) files() (list []int) {
	for i := range l.streams {
		if fd := l.streams[i].Conn.FD; fd >= 0 {
			list = append(list, fd)
		}
	}
	for i := range l.conversations {
		list = append(list, filesOf(l.conversations[i].What)...)
	}
	for _, s := range l.services {
		list = append(list, filesOf(s.What)...)
	}
	return list
}
