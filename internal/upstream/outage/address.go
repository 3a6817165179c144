package outage

import (
	"log/slog"
	"net/netip"

	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// An Impact says what [BackEnd.Record] does with a failure.
type Impact uint8

// The impacts, from least to greatest.
const (
	Noted    Impact = iota // the failure is only stored as the last error
	Unlogged               // the failure also begins an outage
	Logged                 // the failure begins an outage and is logged
)

// At returns new statistics for one address of b. They use the logger of b, and stop logging when b is closed.
func (b *BackEnd) At(addr netip.AddrPort) *BackEnd {
	return &BackEnd{uri: b.uri, parent: b, addr: addr}
}

// logger returns the logger for b. The caller holds b.mu, which is locked before the parent's.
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
