package rulestest

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

var notServed = always.exempt("a complete response is not listed, and a client that waits ends by the same code as one that is served")

func listsClosedByClient(c *cell) {
	c.start()
	cl := c.enter(c.subject)
	cl.close()
	c.wantListed(cl, "client", "closed", "lost")
}

func listsClosedByBackend(c *cell) {
	c.start()
	cl := c.enter(c.subject)
	c.backend.crash()
	c.wantListed(cl, "backend", "lost")
}

func listsKicked(c *cell) {
	c.start()
	cl := c.enter(c.subject)
	c.members[0].call("POST", "/api/v1/sessions/close?member=self", fmt.Sprintf(`{"filter":["service=%s"]}`, c.name))
	if c.carrier == download { // which learns of its end only by reading
		cl.close()
	}
	c.wantListed(cl, "gateway", "kicked")
}

// crash resets all connections.
func (b *backend) crash() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.peers {
		socket := p.Conn
		if secure, ok := socket.(*tls.Conn); ok {
			socket = secure.NetConn()
		}
		_ = socket.(*net.TCPConn).SetLinger(0)
		_ = socket.Close()
	}
}

// wantListed checks the one closed session at the member that runs the service, and its record in the access log.
func (c *cell) wantListed(cl *client, by string, causes ...string) {
	c.t.Helper()
	m := c.members[0]
	var l api.List[api.ClosedSession]
	await(c.t, "the session is listed as closed", func() bool {
		if cl.poll != nil {
			cl.poll()
		}
		return json.Unmarshal([]byte(m.call("GET", "/api/v1/sessions/closed?member=self&filter=service%3D"+c.name, "")), &l) == nil && len(l.Items) > 0
	})
	got := l.Items[0]
	if len(l.Items) != 1 || got.ClosedBy != by || !slices.Contains(causes, got.Cause) || got.Type != c.service.kind || got.Client.String() != cl.conn.LocalAddr().String() {
		c.t.Fatalf("got %+v, want %v closed by %s: %q", l.Items, cl, by, causes)
	}
	fields := fmt.Sprintf(`"closedBy":%q,"cause":%q`, by, got.Cause)
	await(c.t, "the access log has "+fields, func() bool { return strings.Contains(m.accessLog.String(), fields) })
	c.wantAccessFields(fields, got.Backend)
}
