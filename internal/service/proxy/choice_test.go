package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A client that did not wait for the back end's choice speaks what it was told, so the back end has to.
func TestChoiceAfterTheClientWasTold(t *testing.T) {
	a := asks(t, false)
	far := a.last(1)
	far.Connect()
	answer := strings.TrimSuffix(answerOf(t, far), "\r\n") + "Sec-WebSocket-Protocol: b\r\n\r\n"
	a.l.Advance(time.Second)
	c := a.begins()
	c.text("hello")
	far.Out.Reset()
	far.Says(answer + "\x81\x05hi, b")
	if len(c.out) > 0 {
		t.Errorf("the client got %q from a backend that speaks b", c.out)
	}
	if len(far.Text()) > 0 || !far.Aborted {
		t.Errorf("a back end that speaks b hears %q", far.Text())
	}
	far.Handler.Closed(nil)
	next := a.last(2)
	next.Connect()
	if got := next.Text(); !strings.Contains(got, "Sec-WebSocket-Protocol: a\r\n") {
		t.Errorf("asked %q", got)
	}
	choice := answerOf(t, next)
	next.Out.Reset()
	next.Says(strings.TrimSuffix(choice, "\r\n") + "Sec-WebSocket-Protocol: a\r\n\r\n")
	if len(next.Text()) == 0 || c.paused || len(c.closes) > 0 {
		t.Errorf("the back end hears %q, the client is held up %v, closed %v", next.Text(), c.paused, c.closes)
	}
}

// A request may have to wait again when its back end has agreed.
func TestBackEndLeavesBeforeTheConversation(t *testing.T) {
	a := asks(t, true)
	far := a.last(1)
	far.Connect()
	far.Says(answerOf(t, far))
	far.Handler.Closed(nil)
	c := a.begins()
	c.closedWith(t, wsproto.CodeServiceRestart)
}
