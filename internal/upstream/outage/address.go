package outage

import (
	"log/slog"
	"net/netip"

	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// An Impact is how much a failure counts.
type Impact uint8

// The impacts.
const (
	Noted    Impact = iota // it is the last error, and no more
	Unlogged               // it also begins an outage
	Logged                 // it is also written to the log
)

// At returns new statistics for one address of b. They use the logger of b, and stop logging when b is closed.
func (b *BackEnd) At(addr netip.AddrPort) *BackEnd {
	return &BackEnd{uri: b.uri, parent: b, addr: addr}
}

// logger returns where the lines about b go. Held lock: b.mu, which comes before that of its parent.
func (b *BackEnd) logger() *slog.Logger {
	if b.parent == nil {
		return b.log
	}
	b.parent.mu.Lock()
	defer b.parent.mu.Unlock()
	if b.parent.closed {
		return slog.New(slog.DiscardHandler)
	}
	return b.parent.log.With("addr", unixsock.Format(b.addr))
}
