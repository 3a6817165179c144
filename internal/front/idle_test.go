package front

import (
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A drain closes idle connections just before it closes sessions. An emulated client acknowledges on the connection that it has.
func TestEmulatedClientKeepsItsConnectionToAcknowledgeClose(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	c.stream("", "")
	upstream := c.post("", c.frames("hello"))
	other := httpRequest(c.w, c.route, "GET /unknown HTTP/1.1\r\n"+host+"Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	if string(upstream.take()) != upOK || other.closed {
		t.Fatal("the connections are not idle")
	}
	CloseIfIdle(upstream.handler)
	CloseIfIdle(other.handler)
	if upstream.closed || !other.closed {
		t.Fatalf("closed: the emulated client's connection %v, the other connection %v", upstream.closed, other.closed)
	}

	c.w.CloseSome(1, wsproto.CodeGoingAway)
	body := c.body(wse.AppendReconnect(wse.AppendClose(nil)))
	upstream.data(fmt.Appendf(nil, "POST %s HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n%s", c.up, host, len(body), body))
	if got := string(upstream.take()); got != upOK {
		t.Fatalf("the acknowledgement was answered with %q", got)
	}
	if CloseIfIdle(upstream.handler); !upstream.closed {
		t.Error("the connection outlives the session")
	}
}
