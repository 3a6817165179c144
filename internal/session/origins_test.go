package session

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// Conversations keep their origin while others come and go, and made-up ones do not grow the memory.
func TestOrigins(t *testing.T) {
	w, _ := newFakeWorker()
	r := &Route{}
	var list []*Stream
	for i := range 3 * pageSize {
		s := new(Stream)
		w.Add(s, r, Raw)
		if i%3 > 0 {
			w.origins.set(s.index, w.origins.number(fmt.Appendf(nil, "http://%d", i%7)))
		}
		list = append(list, s)
	}
	for i := 0; i < len(list); i += 2 {
		w.Remove(list[i])
	}
	for i := 1; i < len(list); i += 2 {
		want := ""
		if i%3 > 0 {
			want = fmt.Sprintf("http://%d", i%7)
		}
		if got := w.origins.name(list[i].index); got != want {
			t.Fatalf("origin %d is %q, want %q", i, got, want)
		}
	}
	for i := range 2 * maxOrigins {
		s := new(Stream)
		w.Add(s, r, Raw)
		w.ComesFrom(s, fmt.Appendf(nil, "http://made-up-%d", i))
	}
	w.origins.set(list[1].index, w.origins.number([]byte("http://late")))
	if got := w.origins.name(list[1].index); got != OtherOrigin || len(w.origins.names) > maxOrigins {
		t.Errorf("%q after %d origins", got, len(w.origins.names))
	}
	s := new(Stream)
	w.Remove(list[1])
	w.Add(s, r, Raw)
	if got := w.origins.name(s.index); got != "" {
		t.Errorf("a new conversation has the origin %q", got)
	}
}

// A reload has to close a client whose origin is unknown, so an old process must know origins as well as a new one.
func TestOriginsOfEndedConversationsMakeRoom(t *testing.T) {
	w, _ := newFakeWorker()
	r, random := &Route{}, rand.New(rand.NewPCG(1, 2))
	streams, names := make([]*Stream, maxOrigins/2), make([]string, maxOrigins/2)
	for range 20 * maxOrigins {
		i := random.IntN(len(streams))
		if s := streams[i]; s != nil {
			if got := w.origins.name(s.index); got != names[i] {
				t.Fatalf("origin %q, want %q", got, names[i])
			}
			w.Remove(s)
		}
		streams[i], names[i] = new(Stream), fmt.Sprintf("http://%d", random.IntN(3*maxOrigins))
		w.Add(streams[i], r, Raw)
		w.ComesFrom(streams[i], []byte(names[i]))
	}
}
