//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"sync/atomic"
	"time"
)

// ticketPeriod is how long one key makes new tickets. They are understood for one
// more period.
const ticketPeriod = 12 * time.Hour

// TicketKeys returns a function for [HandshakeOptions].TicketKeys: whoever has the same
// secret, 32 random bytes or more, makes and understands the same session tickets, so that
// the clients of a member that died resume at the next one. Keys change every 12 hours,
// counted from a fixed time; clocks may be that far apart.
//
// Who learns the secret can read what was sent in resumed sessions of TLS 1.2, not of TLS 1.3.
func TicketKeys(secret []byte) func() [][32]byte {
	type derived struct {
		period int64
		keys   [][32]byte
	}
	var latest atomic.Pointer[derived]
	return func() [][32]byte {
		now, d := time.Now(), latest.Load()
		if d == nil || d.period != ticketPeriodAt(now) {
			d = &derived{ticketPeriodAt(now), ticketKeys(secret, now)}
			latest.Store(d)
		}
		return d.keys
	}
}

func ticketPeriodAt(t time.Time) int64 { return t.Unix() / int64(ticketPeriod/time.Second) }

// ticketKeys returns the present key, then the one before and the next.
func ticketKeys(secret []byte, now time.Time) [][32]byte {
	period := ticketPeriodAt(now)
	keys := make([][32]byte, 0, 3)
	for _, n := range []int64{period, period - 1, period + 1} {
		b, err := hkdf.Key(sha256.New, secret, nil, fmt.Sprintf("kzfast session tickets %d", n), 32)
		if err != nil {
			panic(err) // 32 bytes are no more than SHA-256 can give
		}
		keys = append(keys, [32]byte(b))
	}
	return keys
}
