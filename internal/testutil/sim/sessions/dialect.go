//go:build linux

package sessions

import (
	"math/rand/v2"
)

// smallWindowBytes is the least that Go's client of HTTP/2 takes.
const smallWindowBytes = 64 << 10

// A dialect is how one end uses its carrier. The zero value is the simplest way, which bystanders and first attempts take.
type dialect struct {
	hasSmallWindow bool

	// Of a WebSocket.
	fragments     int     // into which a message is cut, or 0
	stallsAt      float64 // the share of the first message after which the sender stalls, or 0
	deflates      bool    // it offers or accepts permessage-deflate
	hasHeartbeats bool
	reason        string // in its Close frame

	// Of HTTP.
	framing string // of the body that it sends; empty for chunked
	length  int    // of that body
	status  int    // of the response; 0 for 200
	isHTTP2 bool

	headStallsAt float64 // the share of the response head after which the backend stalls, or 0
}

// planDialects decides how the two ends use their carriers.
func (p *plan) planDialects(r *rand.Rand) {
	client, backend := &p.client.dialect, &p.backend.dialect
	for _, d := range []*dialect{client, backend} {
		if p.Is("frames", "fragments", "slow-fragments") {
			d.fragments = 2 + r.IntN(2) // more would make a ticker over TLS too fast for a crawling reader
		}
		if p.Is("frames", "slow-frame", "slow-fragments") {
			d.stallsAt = []float64{0.05, 0.5}[r.IntN(2)] // within the first 64 KiB of a large message, or beyond them
		}
	}
	if !p.Is("client", "websocket") { // which it may be in the control
		*client = dialect{}
	}
	client.deflates = !p.Is("compression", "off")
	backend.deflates = p.Is("compression", "backend", "both")
	client.hasHeartbeats = p.Is("heartbeats", "on")
	client.isHTTP2 = p.Is("http", "2")
	client.hasSmallWindow = p.Is("window", "small")
	client.reason = p.closeReason(p.client.name)
	backend.reason = p.closeReason(p.backend.name)
	if p.Is("head", "slow") {
		backend.headStallsAt = []float64{0.1, 0.5, 0.99}[r.IntN(3)] // in the status line, in a header, or before the last byte
	}
}

// direct returns the dialect of a client in the control. It lacks what only a gateway may speak.
func (d dialect) direct() dialect {
	d.deflates = false
	d.hasHeartbeats = false
	d.isHTTP2 = false
	return d
}
