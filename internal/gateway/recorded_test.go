package gateway

import (
	"bytes"
	"encoding/gob"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/testutil/recorded"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// What a process of the latest release leaves is read as it was meant.
func TestRecorded(t *testing.T) {
	recorded.Test(t, recorded.Format{Name: "state", Write: func() []byte { return fullState(t) }, Read: func(b []byte) (any, error) {
		s, err := upgrade.ReadSnapshot(b, "later", new(panics.Catcher))
		if err != nil {
			return nil, err
		}
		s.Loops, s.Background = [][]byte{[]byte("below")}, []byte("below")
		l := s.LoopStates[0]
		return map[string]any{
			"state": s.State, "loop": loopLists(&l), "streams": l.StreamRows, "conversations": l.SessionRows, "services": l.ServiceRows, "background": s.Monitoring,
		}, nil
	}, Other: map[string]string{
		"loop.4.0.Counts.LastFault": "its text is in Fault",
	}})
}

// loopLists are the fields of l that are no tables.
func loopLists(l *upgrade.LoopState) any {
	return []any{l.Uptime, l.Requests, l.Arrivals, l.Endings, l.Tallies, l.RelayLinks, l.Poller}
}

// fullState has every field set, and each type that may stand in a conversation.
func fullState(t *testing.T) []byte {
	var s wire.State
	var l upgrade.LoopState
	var b wire.Background
	recorded.Fill("state", &s, nil)
	recorded.Fill("loop", &l.Loop, nil)
	l.Spool = nil // see TestSpoolHoldsWhatTheStateHolds
	recorded.Fill("streams", &l.StreamRows, nil)
	recorded.Fill("services", &l.ServiceRows, new(session.KeptMessage))
	recorded.Fill("background", &b, nil)
	for _, what := range columns.Registered() {
		var list []session.Snapshot
		recorded.Fill("conversation", &list, nil)
		recorded.Fill("what", what, new(session.KeptMessage))
		list[0].What = what
		l.SessionRows = append(l.SessionRows, list...)
	}
	loop, err := l.Encode()
	if err != nil {
		t.Fatal(err)
	}
	s.Format, s.Loops, s.Background = int(formats.State.Writes), [][]byte{loop}, encoded(t, &b)
	return encoded(t, &s)
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }

func encoded(t *testing.T, v any) []byte {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// A part of a state is one that is read by itself.
type part struct {
	row  reflect.Type
	read func(rows reflect.Type) error // into rows of that type, or of a similar one
}

func partsOf(t *testing.T, b []byte) (list []part) {
	var s wire.State
	var l wire.Loop
	if err := errors.Join(decode(b, &s), decode(s.Loops[0], &l)); err != nil {
		t.Fatal(err)
	}
	coded := func(b []byte, v any) {
		list = append(list, part{reflect.TypeOf(v), func(row reflect.Type) error { return decode(b, reflect.New(row).Interface()) }})
	}
	coded(b, s)
	coded(s.Loops[0], l)
	coded(s.Background, wire.Background{})
	table := func(from *columns.Table, row reflect.Type) {
		list = append(list, part{row, func(row reflect.Type) error { return columns.Into(from, reflect.New(reflect.SliceOf(row)).Interface()) }})
	}
	table(l.Streams, reflect.TypeFor[accept.KeptStream]())
	table(l.Conversations, reflect.TypeFor[session.Snapshot]())
	table(l.Services, reflect.TypeFor[upgrade.ServiceState]())
	whats := columns.Registered()
	for _, c := range l.Conversations.Columns {
		if c.Type != "" {
			table(c.Structs, reflect.TypeOf(whats[c.Rows[0]]).Elem())
		}
	}
	return list
}

// When a field of what is left gets another type, the next process says which, whatever it is: it never takes it for a
// zero, and the old process can go on.
func TestChangedTypes(t *testing.T) {
	n := 0
	for _, p := range partsOf(t, fullState(t)) {
		for field, row := range recorded.Changed(p.row) {
			if err := p.read(row); err == nil || !strings.Contains(err.Error(), field) {
				t.Errorf("%s as %.200v: %v", field, row, err)
			}
			n++
		}
	}
	t.Logf("%d fields", n)
}

// A field that only later releases have does no harm, whatever it is.
func TestLaterFields(t *testing.T) {
	testkit.Slow(t)
	for _, p := range partsOf(t, fullState(t)) {
		for field, row := range recorded.Without(p.row) {
			if err := p.read(row); err != nil {
				t.Errorf("without %s, in %.200v: %v", field, row, err)
			}
		}
	}
}
