package wsx

import (
	"bytes"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Extensions are what a service can do, or what a client was granted.
type Extensions struct {
	PingPong bool          // x-kaazing-ping-pong
	Idle     time.Duration // x-kaazing-idle-timeout; 0 = not configured, not granted
}

const (
	namePrefix   = "x-kaazing-"
	pingPongName = namePrefix + "ping-pong" // the shorter name
	idleName     = namePrefix + "idle-timeout"

	// controlDigits are the control bytes of the ping-pong extension in hex.
	controlDigits = "01010102"
)

// Negotiate grants what an upgrade request offers and config has.
func Negotiate(r *http1.Request, config Extensions) (granted Extensions) {
	r.Each("Sec-WebSocket-Extensions", func(offer []byte) bool {
		granted.Grant(config, offer)
		return true
	})
	return granted
}

// Grant adds to e what one offer header value asks for and config has. Order,
// parameters, duplicates and unknown names do not matter.
func (e *Extensions) Grant(config Extensions, offer []byte) {
	if !bytes.Contains(offer, []byte(namePrefix)) {
		return
	}
	EachProtocol(offer, func(item []byte) bool {
		if len(item) < len(pingPongName) {
			return true
		}
		name, _, _ := bytes.Cut(item, []byte{';'})
		switch string(bytes.TrimRight(name, " \t")) {
		case pingPongName:
			e.PingPong = config.PingPong
		case idleName:
			e.Idle = config.Idle
		}
		return true
	})
}

// ms is the timeout as the wire has it; less than a millisecond is none.
func (e Extensions) ms() int64 { return e.Idle.Milliseconds() }

// AppendIdle appends the granted idle-timeout, nothing when it is not granted;
// WSE answers carry it in X-WebSocket-Extensions.
func (e Extensions) AppendIdle(dst []byte) []byte {
	if e.ms() <= 0 {
		return dst
	}
	return strconv.AppendInt(append(dst, idleName+"; timeout="...), e.ms(), 10)
}

var (
	hExtensions = []byte("Sec-WebSocket-Extensions")
	vPingPong   = []byte(pingPongName + "; " + controlDigits)
)

// fields appends one Sec-WebSocket-Extensions line per grant, idle-timeout
// first.
func (e Extensions) fields(dst []http1.Field) []http1.Field {
	if e.ms() > 0 {
		dst = append(dst, http1.Field{Name: hExtensions, Value: e.AppendIdle(nil)})
	}
	if e.PingPong {
		dst = append(dst, http1.Field{Name: hExtensions, Value: vPingPong})
	}
	return dst
}

// Lines are the values of these lines.
func (e Extensions) Lines() (lines []string) {
	for _, f := range e.fields(nil) {
		lines = append(lines, string(f.Value))
	}
	return lines
}
