//go:build linux

package webapp

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// burst is the number of messages that a client sends while it has no connection, as a terminal or an editor would.
const burst = 1500

// libraryTraffic begins the names of the metrics that count what a client library sends by its own timers: acknowledgements,
// heartbeats and repeated attempts.
var libraryTraffic = []string{
	"gateway_listener_", "gateway_tls_", "gateway_http_", "gateway_bytes_", "gateway_message", "gateway_ws_control_",
	"gateway_resumable_kept_",
}

// Library runs WebSockets and streamed responses on a client library. Each is cut once, and most change their credentials meanwhile.
func Library(program LibraryProgram) Application {
	const login = "session=7f3a9c1e5b2d48f6a0c4e8b1d3f5a7c9"
	trips := append(slices.Clip(credentialTrips[:4]),
		trip{name: "random-login", before: []string{"Cookie", login + "; theme=dark"}, after: []string{"Cookie", login + "; theme=light"}},
		trip{name: "forges-address", before: forgeries["address"]}, trip{name: "forges-all", before: forgeries["all"]})
	return Application{
		run: func(t *testing.T, d *deployment) {
			c := startRemoteClient(t, d, program)
			c.holdSockets()
			for _, tr := range trips[:2] { // a session that resumes, and one that may be lost
				c.socketTrip(tr, burst)
			}
			for _, tr := range trips[2:] {
				c.socketTrip(tr, 3)
			}
			d.recordMetrics(t, "after the WebSockets", libraryTraffic...)
			for _, tr := range trips { // nothing shows when the cancellation of a lost stream has arrived, so no metrics follow
				c.streamTrip(tr)
			}
		},
		want: map[string]string{
			"client | room socket-unchanged | events": "message last",
			"client | stream-unchanged | events":      "message data: before",
		},
	}
}

// holdSockets keeps several WebSockets open, and sends a request beside them.
func (c *remoteClient) holdSockets() {
	c.step = "open sockets"
	c.command("header")
	for i := range OpenSockets {
		c.command("socket", c.socketURL("/api/rooms/"+harness.Itoa(i)))
		c.await("message hello")
	}
	c.recordMetrics(c.t, "with open WebSockets", libraryTraffic...)
	awaitResponse := newClient(c.t, c.deployment).callBesideSockets()
	for i := OpenSockets - 1; i >= 0; i-- {
		c.leave(c.rooms.named(harness.Itoa(i)))
	}
	awaitResponse()
}

func (c *remoteClient) socketTrip(tr trip, keystrokes int) {
	name := "socket-" + tr.name
	c.step = "room " + name
	room := c.rooms.named(name)
	c.command("header", tr.before...)
	c.command("socket", c.socketURL("/api/rooms/"+name))
	c.await("message hello")
	c.command("send", "first")
	c.await("message first")

	c.interrupt(tr, room, func() {
		c.command("burst", keystroke, harness.Itoa(keystrokes))
		c.await("accepted")
	})
	if !c.await("message during", "message hello") {
		return
	}
	c.command("send", "last")
	c.await("message last")
	c.leave(room)
}

func (c *remoteClient) streamTrip(tr trip) {
	c.step = "stream-" + tr.name
	room := c.rooms.named(c.step)
	c.command("header", tr.before...)
	c.command("fetch", c.origin(appHost)+"/api/feeds/"+c.step)
	c.await("message data: hello")
	room.publish("before")
	c.await("message data: before")

	c.interrupt(tr, room, func() {})
	if c.await("message data: during") {
		c.leave(room)
	}
}

// interrupt cuts the link. Before it restores the link, both sides notice the cut, the backend publishes, and during is called.
func (c *remoteClient) interrupt(tr trip, room *room, during func()) {
	c.command("header", slices.Concat(tr.before, tr.after)...)
	awaitDeparture := c.expectDeparture(c.t, c.step, room.newestLeft())
	c.link.interrupt(func() {
		awaitDeparture()
		harness.Eventually(c.t, harness.Patience, func() bool { return c.link.waiting.Load() > 0 || len(c.events) > 0 }, "%s: the client does not notice the cut", c.step)
		room.publish("during")
		during()
	})
}

// leave has the client close its WebSocket or abort its request.
func (c *remoteClient) leave(room *room) {
	c.command("close")
	c.await(finalEvent)
	receive(c, room.newestLeft(), "end at the backend")
}

// await records the client's events up to one that begins with one of the prefixes. It reports false if the WebSocket or the
// response has ended first.
func (c *remoteClient) await(prefixes ...string) bool {
	for {
		event := c.nextEvent()
		c.seen.add("client", c.step, "events", event)
		if slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(event, p) }) {
			return true
		}
		if strings.HasPrefix(event, finalEvent) {
			return false
		}
	}
}
