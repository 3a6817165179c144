package session

import "testing"

func TestRestoreNeverReissuesAnID(t *testing.T) {
	snapshot := LastID() + 100
	ReserveIDs(snapshot)
	first := NewID()
	if first <= snapshot {
		t.Errorf("got ID %d after a snapshot with IDs up to %d", first, snapshot)
	}
	ReserveIDs(snapshot)
	if next := NewID(); next <= first {
		t.Errorf("got ID %d after %d", next, first)
	}
}

func TestOrderOfIDsSurvivesTheWrapAround(t *testing.T) {
	for _, last := range []uint32{0, minFirstID, maxID, maxID + 1, maxID + minFirstID, 1<<32 - 1} {
		for _, step := range []int32{-1000, -1, 0, 1, 1000} {
			if id := (last + uint32(step)) & maxID; IsIssuedAfter(id, last) != (step > 0) {
				t.Errorf("IsIssuedAfter(%d, %d) = %t", id, last, step <= 0)
			}
		}
	}
}
