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
