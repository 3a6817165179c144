package upgrade

import (
	"reflect"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A spool gives back every row, can be read again after a failed upgrade, and has a message for all clients only once.
func TestSpoolHoldsWhatTheStateHolds(t *testing.T) {
	const rows = 3*batchSize + 7
	message := make([]byte, 1<<20)
	var written, want LoopState
	fd, err := written.OpenSpool()
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	for i := range rows {
		k := session.Snapshot{ID: uint32(i), What: &websocket.WebSocketSnapshot{Transport: i}}
		s := accept.KeptStream{Conn: engine.Kept{FD: i, Lent: []engine.KeptChunk{{Bytes: message, Sent: i, Lent: true}}}}
		if err := written.AddSession(&k); err != nil {
			t.Fatal(err)
		}
		written.StreamRows = append(written.StreamRows, s)
		want.SessionRows, want.StreamRows = append(want.SessionRows, k), append(want.StreamRows, s)
	}
	state, err := written.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if size, err := unix.Seek(fd, 0, unix.SEEK_END); err != nil || int(size)+len(state) > 2*len(message) {
		t.Errorf("%d bytes in the spool and %d beside it, %v", size, len(state), err)
	}
	for range 2 {
		var got LoopState
		if err := got.Decode(state); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got.SessionRows, want.SessionRows) || len(got.StreamRows) != rows {
			t.Fatalf("%d conversations and %d streams are not what was written", len(got.SessionRows), len(got.StreamRows))
		}
		for i, s := range got.StreamRows {
			if c := s.Conn; c.FD != i || len(c.Lent) != 1 || c.Lent[0].Sent != i || len(c.Lent[0].Bytes) != len(message) {
				t.Fatalf("stream %d has descriptor %d and %d chunks", i, c.FD, len(c.Lent))
			}
		}
	}
	if err := unix.Ftruncate(fd, 1000); err != nil {
		t.Fatal(err)
	}
	if err := new(LoopState).Decode(state); err == nil {
		t.Error("a truncated spool is read")
	}
}
