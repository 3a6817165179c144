//go:build linux

package fleets

import (
	"fmt"
	"io"
	"math"
	"net/http"

	"github.com/gobwas/ws"
)

// ticketHeader identifies one attempt of a client. Backends see it wherever the gateway forwards handshakes.
const ticketHeader = "X-Ticket"

// A handshake is what a backend notes about a WebSocket that it has accepted.
type handshake struct {
	ticket  string // empty unless the gateway has forwarded a client's handshake
	isHeavy bool   // it has come through the heavy service
}

// A handshakeLog has the handshakes with a ticket that the backends of a fleet have accepted.
type handshakeLog struct {
	issued   int
	brought  map[string]*member // by ticket
	repeated []string           // describes each ticket that came again, although nothing had failed
	heavy    int
}

func (c *client) newTicket() string {
	c.f.handshakes.issued++
	return fmt.Sprint(c.name, "/", c.f.handshakes.issued)
}

// upgrade accepts a WebSocket.
func upgrade(conn io.ReadWriter) (h handshake, err error) {
	_, err = ws.Upgrader{
		OnRequest: func(target []byte) error {
			h.isHeavy = string(target) == "/"+heavyService
			return nil
		},
		OnHeader: func(name, value []byte) error {
			if http.CanonicalHeaderKey(string(name)) == ticketHeader {
				h.ticket = string(value)
			}
			return nil
		},
	}.Upgrade(conn)
	return h, err
}

// recordHandshake notes that m has brought h to a backend.
func (f *fleet) recordHandshake(h handshake, m *member) {
	log := &f.handshakes
	first, isSpent := log.brought[h.ticket]
	switch {
	case h.ticket == "":
	case !isSpent:
		if log.brought == nil {
			log.brought = make(map[string]*member)
		}
		log.brought[h.ticket] = m
		if h.isHeavy {
			log.heavy++
		}
	case !f.mayFailMidway(first) && !f.mayFailMidway(m):
		log.repeated = append(log.repeated, fmt.Sprintf("%s, through %s and at %v through %s", h.ticket, first.name, f.now(), m.name))
	}
}

// mayFailMidway reports whether m can fail while it has a client's handshake. A frozen member still sends that on when it
// thaws, long after the client has got in elsewhere.
func (f *fleet) mayFailMidway(m *member) bool {
	return f.isAffected(m.index) && (f.isFatal() || f.Is("illness", "backend-silent") || f.Is("who", "restarted"))
}

// checkHandshakes requires that backends see one handshake for each attempt of a client, unless its target has failed.
func (j *judgment) checkHandshakes() {
	log, example := &j.handshakes, ""
	if len(log.repeated) > 0 {
		example = "; the first is " + log.repeated[0]
	}
	j.report("second-handshake", len(log.repeated) > 0, "%d of %d accepted handshakes are sent again%s", len(log.repeated), len(log.brought), example)
}

// checkWeights requires that the two services of each member share its clients by their weights. Placement by address
// ignores weights.
func (j *judgment) checkWeights() {
	if !j.Is("targets", "two-services") || !j.Is("policy", "weighted") || j.Is("affinity", "cookie-ip") {
		return
	}
	const share = heavyWeight / (heavyWeight + 1.0)
	got, all := float64(j.handshakes.heavy), float64(len(j.handshakes.brought))
	tolerance := slack + maxDeviations*math.Sqrt(all*share*(1-share))
	j.report("wrong-weights", math.Abs(got-share*all) > tolerance, "the heavy services get %.0f of %.0f clients (%.0f ± %.0f)", got, all, share*all, tolerance)
}
