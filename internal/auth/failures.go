package auth

import (
	"crypto/sha256"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/time/rate"
)

// Failures limits guessing: a user or client for whom that many logins have failed
// within a minute has to wait. A client that has logged in as a user before is
// judged apart from all others, so that nobody can lock him out by failing in his name.
// The zero value has no limits.
type Failures struct {
	OfUser, OfClient int // a minute; 0 is no limit

	tokens boundedMap[allowance] // by tally
}

// An allowance loses one token per failure.
type allowance struct {
	*rate.Limiter
	charged atomic.Bool // until then it is full, and its lock need not be taken
}

func (a *allowance) charge(now time.Time, failures int) {
	a.charged.Store(true)
	a.ReserveN(now, failures)
}

// A tally is the hash of whose failures are counted: names are as long as clients like.
type tally [sha256.Size]byte

// maxTallies bounds the memory of a realm's failures. Beyond it an eighth is forgotten.
const maxTallies = 16384

// tallies lists where a failure counts, with the limits.
func (f *Failures) tallies(name string, client netip.Addr) map[tally]int {
	own := tallyOf(name, client)
	if f.tokens.get(own) != nil {
		return map[tally]int{own: f.OfUser}
	}
	return map[tally]int{tallyOf(name, netip.Addr{}): f.OfUser, sha256.Sum256([]byte(client.String())): f.OfClient}
}

// tallyOf names the tally of a client as a user.
func tallyOf(name string, client netip.Addr) tally {
	return sha256.Sum256([]byte(client.String() + " " + folded(name)))
}

// folded is the same for names that directories take for the same: they differ in case, blanks,
// width, accents or invisible characters (RFC 4518 §2).
func folded(name string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, norm.NFKD.String(name))
}

// exceeded reports whether the client has to wait before it may log in as name.
func (f *Failures) exceeded(name string, client netip.Addr) bool {
	for key, limit := range f.tallies(name, client) {
		if t := f.tokens.get(key); limit > 0 && t != nil && t.charged.Load() && t.Tokens() < 1 {
			return true
		}
	}
	return false
}

func (f *Failures) failed(name string, client netip.Addr) {
	for key, limit := range f.tallies(name, client) {
		if limit > 0 {
			f.limiter(key, limit).charge(time.Now(), 1) // also of logins at the same time, beyond the limit: they are paid for later
		}
	}
}

func (f *Failures) passed(name string, client netip.Addr) {
	if f.OfUser == 0 {
		return
	}
	f.limiter(tallyOf(name, client), f.OfUser)
}

func (f *Failures) limiter(key tally, limit int) *allowance {
	if t := f.tokens.get(key); t != nil {
		return t
	}
	return f.tokens.add(key, &allowance{Limiter: rate.NewLimiter(rate.Limit(limit)/60, limit)}, 1, maxTallies)
}
