package cluster

import (
	"slices"
	"testing"
)

// Heartbeats may arrive together and in parts; the latest sample counts.
func TestHeartbeats(t *testing.T) {
	first, last := []byte{7, plainBeat, loadedBeat}, make([]byte, maxLoad)
	stream := slices.Concat(heartbeat(nil, nil), heartbeat(&first, nil), heartbeat(&first, &first), heartbeat(&last, &first), heartbeat(&last, &last), []byte{9, 2, loadedBeat, 1}) // the last is of a later release
	if len(stream) != 3+2+len(first)+2+len(last)+4 {
		t.Fatalf("%d bytes: a sample is told more than once", len(stream))
	}
	for size := 1; size <= len(stream); size++ {
		var in inbox
		var got [][]byte
		for part := range slices.Chunk(stream, size) {
			if load := in.take(part); load != nil {
				got = append(got, load)
			}
		}
		if len(in.part) > 0 || len(got) == 0 || len(got) > 2 || !slices.Equal(got[len(got)-1], last) || len(got) == 2 && !slices.Equal(got[0], first) {
			t.Errorf("in parts of %d bytes: samples %v, %d bytes left", size, got, len(in.part))
		}
	}
}
