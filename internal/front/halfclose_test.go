package front

import (
	"fmt"
	"strings"
	"testing"
)

// A client that closes right behind its request looks half-closed, and must not wait for a silent site for ever.
func TestHalfClosedRequestEndsAfterSilence(t *testing.T) {
	request := fmt.Sprintf(pageHead, "", "")
	for name, c := range map[string]struct {
		sent  string
		guard Authenticator
		then  func(*slowReader)
	}{
		"no response":         {sent: request},
		"WebSocket handshake": {sent: fmt.Sprintf(pageHead, "", "Connection: Upgrade\r\nUpgrade: websocket\r\n")},
		"during the login":    {sent: fmt.Sprintf(pageHead, "", "Authorization: ann\r\n"), guard: askingGuard{}},
		"quiet stream":        {sent: request, then: func(s *slowReader) { s.visit.Respond(200, []byte("OK"), nil, false) }},
		"retry":               {sent: request, then: func(s *slowReader) { s.visit.Retry() }},
		"pipelined":           {sent: request + request, then: func(s *slowReader) { s.visit.Reply().Fail(502, ""); s.visit.SendReply() }},
	} {
		w, loop := newTestWorker()
		site := new(slowReader)
		client := connect(w, pageRoute(site, c.guard))
		client.data([]byte(c.sent))
		client.handler.EOF()
		loop.settle()
		if c.then != nil {
			c.then(site)
		}
		if client.closed || client.timeout != halfCloseLinger {
			t.Errorf("%s: closed %v, timeout %v; want open for %v", name, client.closed, client.timeout, halfCloseLinger)
		}
		client.handler.Timeout()
		for range w.All() {
			t.Errorf("%s: the request still counts after the timeout", name)
		}
		if !client.closed {
			t.Errorf("%s: the connection is open after the timeout", name)
		}
	}
}

func TestHalfClosedRequestLastsWhileItProgresses(t *testing.T) {
	w, _ := newTestWorker()
	site := new(slowReader)
	c := connect(w, pageRoute(site, nil))
	c.data(fmt.Appendf(nil, pageHead, "", ""))
	c.handler.EOF()
	for i, progress := range []func(){
		func() { site.visit.Inform(103, []byte("Early Hints"), nil) },
		func() { site.visit.Respond(200, []byte("OK"), nil, true) },
		func() { site.visit.Write([]byte("body")) },
		func() { c.over = true; c.handler.Timeout() }, // the client reads slowly
		func() { c.over = false; c.handler.Drained() },
	} {
		c.timeout = 0
		if progress(); c.closed || c.aborted || c.timeout != halfCloseLinger {
			t.Fatalf("step %d: closed %v, reset %v, timeout %v", i, c.closed, c.aborted, c.timeout)
		}
	}
	if site.visit.End(); !c.closed || !strings.HasSuffix(c.text(), "body") {
		t.Errorf("closed %v behind %q", c.closed, c.text())
	}
}
