package session

import (
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// A panickingEcho panics once its reply has been collected in the loop's read buffer.
type panickingEcho struct {
	echoService
	ch Channel
}

func (e *panickingEcho) Open(ch Channel, _ *Request) Receiver {
	e.ch = ch
	return e
}

func (e *panickingEcho) Frame(ch Channel, f *wsproto.Frame) {
	ch.SendFrame(f)
	panic("planted")
}

func TestPanicLeavesNoReplyInTheReadBuffer(t *testing.T) {
	w, _ := newTestWorker()
	service := new(panickingEcho)
	c := upgraded(w, &Route{Service: service})
	read := masked(wsproto.OpText, true, []byte("own words"))
	func() {
		defer func() { _ = recover() }()
		c.data(read)
	}()
	w.Reuse.Panicked()
	w.Reuse.EndCallback()

	copy(read, "the bytes of another client")
	service.ch.Close(wsproto.CodeInternalError, "")
	if got, want := c.take(), wsproto.AppendClose(nil, wsproto.CodeInternalError, nil); string(got) != string(want) {
		t.Errorf("the client gets %q, want %q", got, want)
	}
}
