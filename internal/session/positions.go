package session

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Positions identify the messages of a burst (a batch of broadcast messages) in a feed, so that a client can reconnect
// to any member without losing messages. A WebSocket client opts in with the header "Kz-Position: STATE" or the query
// parameter ".kpos=STATE", where STATE is the last position it received, or empty. Its first message is then a marker,
// U+F0FF "P" TOKEN ID, and another marker follows each burst. U+F0FF "G" TOKEN MILLISECONDS reports a gap. Other
// clients receive no markers. Event streams send the positions as event IDs.
type Positions struct {
	First uint64   // First is the sequence number of the burst's first message.
	At    int64    // At is when the burst arrived, in Unix milliseconds.
	IDs   []string // IDs has the position of each message, or the current position for an empty burst. An ID may be NoPosition.
	Token string   // Token distinguishes this service's markers from ordinary messages.
	Gap   bool     // Messages are missing before the burst, for the duration Away.
	Away  time.Duration
}

// NoPosition is the placeholder for a position in a feed that has no ID yet.
const NoPosition = "-"

// sizeHint estimates how many bytes the positions add to the encoded messages. p may be nil.
func (p *Positions) sizeHint() int {
	if p == nil {
		return 0
	}
	const bytesPerBurst, bytesPerID = 64, 32
	return bytesPerBurst + bytesPerID*len(p.IDs)
}

// Last returns the position after the burst.
func (p *Positions) Last() string { return p.IDs[len(p.IDs)-1] }

const positionHeader = "Kz-Position"

// Position returns the position that a reconnecting client sent, or nil if the client did not opt in.
func Position(r *http1.Request) []byte {
	state, ok := r.Header(positionHeader)
	if !ok {
		state, ok = r.QueryParam(".kpos")
	}
	if ok && state == nil {
		state = []byte{}
	}
	return state
}

// End returns the sequence number of the first message after m, or 0 if m has no positions.
func (m *Shared) End() uint64 {
	if m.Positions == nil {
		return 0
	}
	return m.Positions.First + uint64(len(m.Messages))
}

// After returns m without its first n messages.
func (m *Shared) After(n int) *Shared {
	var g Gathering
	for _, message := range m.Messages[n:] {
		g.Add(message.Op, message.Payload)
	}
	rest := &Shared{Copied: m.Copied}
	g.Move(rest)
	if p := m.Positions; p != nil {
		rest.Positions = &Positions{First: p.First + uint64(n), At: p.At, IDs: p.IDs[n:], Token: p.Token}
	}
	return rest
}
