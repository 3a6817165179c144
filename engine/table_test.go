package engine

import "testing"

func TestTableHasRoomForARaisedFileLimit(t *testing.T) {
	if room := len(newTable(1024).pages) * pageSize; room <= 1<<20 {
		t.Errorf("the table ends at descriptor %d, below Linux's default fs.nr_open", room)
	}
}
