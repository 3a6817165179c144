package front

import (
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

type congestedTransport struct{ session.Transport }

func (congestedTransport) WriteSize() int { return 5000 }

func TestRoomFollowsTheWriteSize(t *testing.T) {
	w, _ := newTestWorker()
	_, v := askForGzip(w)
	x := v.(*requestContext).x
	x.t = congestedTransport{x.t}
	if room := v.Room(); room != 5000 {
		t.Errorf("got room for %d bytes, want 5000", room)
	}
}
