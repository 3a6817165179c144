package resume

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// closeLinkInsideFragment has a Close frame arrive while the first fragment of a message is on its way to the client.
func closeLinkInsideFragment(o *owner) *peer {
	p, half := o.begin(), []byte("half")
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Len: 8, Data: half})
	p.Handler.Data(wsproto.AppendMaskedClose(nil, wsproto.CodeGoingAway, nil, [4]byte{}))
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Len: 8, Off: 4, Data: half})
	return p
}

func TestServiceClosesAfterLinkHasClosedInsideAFragment(t *testing.T) {
	defer func() {
		if err := recover(); err != nil {
			t.Errorf("panic: %v", err)
		}
	}()
	closeLinkInsideFragment(newOwner(t)).socket.Close(wsproto.CodeNormal, "")
}

func TestCrossingEndsLoseNoMessage(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	o.service.say(strings.Repeat("x", testWindow), "beyond the window")
	p.socket.CloseWrite(wsproto.CodeNormal, "")
	p.send("~E$ 1000 ")
	if o.loop.Settle(); !strings.Contains(p.Text(), "beyond the window") {
		t.Errorf("a message is lost; the service has %d, and %d sessions count as incomplete", o.service.closed, p.socket.Tally.Incomplete)
	}
}

func TestEndBehindHeldMessagesIsNoLoss(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	p.socket.Pause()
	p.send("held", "~E$ 1000 ")
	p.socket.Resume()
	if o.loop.Settle(); !slices.Equal(o.service.got, []string{"held"}) || p.socket.Tally.Incomplete != 0 {
		t.Errorf("the service got %q, and %d sessions count as incomplete", o.service.got, p.socket.Tally.Incomplete)
	}
}

// The Go client's sender may put an older count behind the acknowledgement of the E.
func TestNothingCountsBehindTheAcknowledgedEnd(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	p.socket.Pause()
	p.send("held")
	p.socket.CloseWrite(4000, "")
	p.send("~A$ 1", "~Q$ 0", "too late")
	p.socket.Resume()
	if o.loop.Settle(); !slices.Equal(o.service.got, []string{"held"}) || o.service.closed != 4000 {
		t.Errorf("the service got %q and %d", o.service.got, o.service.closed)
	}
}
