package rulestest

import (
	"math"
	"net/http"

	"github.com/gobwas/ws"
)

// A state is how far a client has come.
type state int

const (
	served        state = iota
	idle                // its request is complete, and it keeps the connection for the next
	queued              // kz:connect.maximum is reached
	dialing             // its backend connection is being opened
	inHandover          // its backend has restarted, and the gateway holds its messages
	awaitingLogin       // the login server has not responded
)

func (s state) properties() string {
	switch s {
	case queued:
		return element("kz:connect.maximum", "1")
	case inHandover:
		return element("kz:handover", "restart")
	}
	return ""
}

// heldMessage is what a waiting client sends, if it can.
const heldMessage = "held message"

// enter brings a new client into the state of the path. In the state queued, occupy must have been called.
func (c *cell) enter(id identity, edits ...func(*http.Request)) (cl *client) {
	c.t.Helper()
	switch c.state {
	case served, idle:
		return c.connect(id, edits...).wantServed()
	case queued:
		cl = c.connect(id, edits...)
		await(c.t, "the client is queued", func() bool { return c.members[0].metric("gateway_upstream_waiting") == 1 })
	case dialing:
		c.backend.gate.shut(math.MaxInt)
		cl = c.connect(id, edits...)
		await(c.t, "the gateway dials", c.backend.gate.isReached)
	case inHandover:
		cl = c.connect(id, edits...).wantServed()
		c.backend.gate.shut(math.MaxInt)
		c.backend.closeNewest(1012)
		await(c.t, "the gateway dials again", c.backend.gate.isReached)
	case awaitingLogin:
		c.loginServer.gate.shut(1)
		cl = c.connect(id, edits...)
		await(c.t, "the login server is asked", c.loginServer.gate.isReached)
	}
	if c.isAdmittedWhileWaiting() {
		cl.wantAdmitted().send(heldMessage)
	}
	return cl
}

// occupy has a bystander served. In the state queued, it takes the only backend connection.
func (c *cell) occupy() {
	c.t.Helper()
	if c.carrier == udpFlow && c.trustsProxy {
		return // a bare machine has no second address for it
	}
	c.occupant = c.connect(c.bystander).wantServed()
}

// release ends the wait.
func (c *cell) release() {
	switch c.state {
	case queued:
		c.occupant.close()
	case dialing, inHandover:
		c.backend.gate.open()
	case awaitingLogin:
		c.loginServer.gate.open()
	}
}

// next starts a further client. In the state idle, it uses the connection of previous.
func (c *cell) next(previous *client, id identity) *client {
	if c.state == idle {
		return c.connectOn(previous.conn, id)
	}
	return c.connect(id)
}

// closeNewest closes the last WebSocket that the backend has accepted.
func (b *backend) closeNewest(code ws.StatusCode) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.peers[len(b.peers)-1].Write(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(code, ""))))
}
