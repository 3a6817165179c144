package websocket

import (
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A panickingEcho panics once its reply has been collected in the loop's read buffer.
type panickingEcho struct {
	echoService
	ch session.Channel
}

func (e *panickingEcho) Open(ch session.Channel, _ *session.Request) session.Receiver {
	e.ch = ch
	return e
}

func (e *panickingEcho) Frame(ch session.Channel, f *wsproto.Frame) {
	ch.SendFrame(f)
	panic("planted")
}

func TestPanicLeavesNoReplyInTheReadBuffer(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	service := new(panickingEcho)
	c := upgraded(w, &session.Route{Service: service})
	read := masked(wsproto.OpText, true, []byte("own words"))
	func() {
		defer func() { _ = recover() }()
		c.Data(read)
	}()
	w.Reuse.Panicked()
	w.Reuse.EndCallback()

	copy(read, "the bytes of another client")
	service.ch.Close(wsproto.CodeInternalError, "")
	if got, want := c.Take(), wsproto.AppendClose(nil, wsproto.CodeInternalError, nil); string(got) != string(want) {
		t.Errorf("the client gets %q, want %q", got, want)
	}
}
