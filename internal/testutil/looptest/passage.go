package looptest

import (
	"bytes"
	"encoding/gob"
	"testing"

	"github.com/kzfast/kzfast/internal/snapshot/columns"
)

// A Passage is a session.Passage; T is session.Transport. Connections reach the new process as
// their peers and sockets are.
type Passage[T any] struct{ Conns []*Conn }

// Save takes t, which is a [Conn], unless that is still being dialled.
func (p *Passage[T]) Save(t T) (int, bool) {
	c := any(t).(*Conn)
	if c.Dialling {
		return 0, false
	}
	p.Conns = append(p.Conns, c)
	return len(p.Conns) - 1, true
}

// Continue puts a new Conn in the place of the old, if there is one.
func (p *Passage[T]) Continue(number int, open func(T) Handler) {
	if number < 0 {
		return
	}
	old := p.Conns[number]
	c := &Conn{Remote: old.Remote, Full: old.Full, Paused: old.Paused, Closed: old.Closed}
	p.Conns[number] = c
	c.Handler = open(any(c).(T))
}

// Carried is what the new process reads of something kept.
func Carried(t *testing.T, kept any) any {
	t.Helper()
	type row struct{ What any }
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(columns.Of([]row{{kept}})); err != nil {
		t.Fatal(err)
	}
	var table columns.Table
	if err := gob.NewDecoder(&b).Decode(&table); err != nil {
		t.Fatal(err)
	}
	var list []row
	if err := columns.Into(&table, &list); err != nil {
		t.Fatal(err)
	}
	return list[0].What
}
