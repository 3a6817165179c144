package streaming

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

func TestNewIDNamesItsLoop(t *testing.T) {
	w := &Table{Worker: &session.Worker{Index: 3}, Loops: 5, strays: new(Strays)}
	seen := map[string]bool{}
	for range 50 {
		id := w.NewID()
		if w.LoopOf(&id) != 3 || seen[string(id[:])] {
			t.Fatalf("id %v belongs to loop %d", id, w.LoopOf(&id))
		}
		seen[string(id[:])] = true
	}
}

type stillLoop struct{ session.Loop }

func (stillLoop) Now() time.Time     { return time.Time{} }
func (stillLoop) RunTime() time.Time { return time.Time{} }
func (stillLoop) Tick() uint32       { return 0 }

// A loop's timers fire late, so a snapshot may find one overdue.
func TestKeepOverdueWait(t *testing.T) {
	w := NewTable(session.NewWorker(stillLoop{}, 0, 0), new(Strays))
	s := &Core{output: output{w: w, due: w.Ticks() - 1, listed: w.waiting.lost.PushBack(nil)}}
	if k, _ := s.SnapshotOutput(nil, nil); k.Waits != session.Tick {
		t.Errorf("the session waits for %v, want %v", k.Waits, session.Tick)
	}
}
