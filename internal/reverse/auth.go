package reverse

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/agext/levenshtein"
)

// A Peer describes the connection of an inner gateway.
type Peer struct {
	Addr      netip.AddrPort
	Certified bool     // the inner gateway presented a trusted certificate
	Names     []string // the common name and DNS names of that certificate
}

// A Key is a secret shared by both gateways. Each proves that it has the key by an HMAC of the other's nonce.
type Key struct {
	ID     string
	Secret []byte
}

// These role strings are included in the HMAC that proves a key, so that an attacker cannot send a gateway's proof back
// to it.
const (
	roleInner = "kzfast inner gateway"
	roleOuter = "kzfast outer gateway"
)

func (k *Key) proof(role string, nonce []byte) []byte {
	mac := hmac.New(sha256.New, k.Secret)
	mac.Write([]byte(role))
	mac.Write(nonce)
	return mac.Sum(nil)
}

// verify reports whether proofs contains the HMAC of role and nonce under the key k.
func (k *Key) verify(proofs [][]byte, role string, nonce []byte) bool {
	want := k.proof(role, nonce)
	return slices.ContainsFunc(proofs, func(p []byte) bool { return hmac.Equal(p, want) })
}

// appendProof appends the HMAC of role and nonce under the key k to proofs, unless it is already there.
func (k *Key) appendProof(proofs [][]byte, role string, nonce []byte) [][]byte {
	if k.verify(proofs, role, nonce) {
		return proofs
	}
	return append(proofs, k.proof(role, nonce))
}

// A Refusal is the reason why an outer gateway refuses to bind a name.
type Refusal uint8

// The reasons for refusing a bind.
const (
	authorized Refusal = iota
	UnknownName
	NoCertificate
	NoKey
	NotListed
	NotBind // a SOCKS command other than BIND
	numRefusals
)

// String returns the metric label of r.
func (r Refusal) String() string {
	return [...]string{"", "name", "certificate", "key", "from", "command"}[r]
}

const keyPrefix = "key:" // marks an entry of [OuterName.From] as a key ID

// authorize decides whether the inner gateway p may bind the name n. keys lists the keys of n that p has proved it
// holds.
func (n *OuterName) authorize(p *Peer, keys []Key) Refusal {
	listsKeys := slices.ContainsFunc(n.From, func(entry string) bool { return strings.HasPrefix(entry, keyPrefix) })
	listed := slices.ContainsFunc(n.From, func(entry string) bool {
		if id, ok := strings.CutPrefix(entry, keyPrefix); ok {
			return slices.ContainsFunc(keys, func(k Key) bool { return strings.EqualFold(k.ID, id) })
		}
		return slices.ContainsFunc(p.Names, func(name string) bool { return strings.EqualFold(name, entry) })
	})
	switch {
	case n.Certificate && !p.Certified:
		return NoCertificate
	case listed && listsKeys: // if the list includes keys, a listed certificate or a listed key is enough
		return authorized
	case len(n.Keys) > 0 && len(keys) == 0:
		return NoKey
	case listed || len(n.From) == 0:
		return authorized
	case !listsKeys && !p.Certified:
		return NoCertificate
	}
	return NotListed
}

// explain returns the message for the operators of both gateways. For an unknown name it suggests the closest
// candidate.
func (r Refusal) explain(name string, candidates []string) string {
	switch r {
	case NoCertificate:
		return name + " requires a certificate that the outer gateway trusts, and none was presented; add one to the <keystore> of the inner gateway"
	case NoKey:
		return name + " requires a key from its <kz:reverse.key>; give both gateways the same file"
	case NotListed:
		return "the <kz:reverse.from> of " + name + " lists neither the certificate nor the key of this inner gateway"
	case NotBind:
		return "only BIND is supported: the tunnel endpoint is not a proxy"
	}
	text, nearest := "no service here connects to "+name, 4
	for _, other := range candidates {
		if d := levenshtein.Distance(name, other, levenshtein.NewParams().MaxCost(nearest)); d < nearest {
			text, nearest = fmt.Sprintf("no service here connects to %s; the closest match is %s", name, other), d
		}
	}
	return text
}

// A RefusedBind records that a peer was refused a name.
type RefusedBind struct {
	Name string
	Peer netip.Addr
	Text string
	At   time.Time
}

func (o *Outer) recordRefusal(name string, p *Peer, r Refusal, text string) {
	name, text = truncate(name), truncate(text)
	o.refusals[r].Add(1)
	o.lastRefusal.Store(&RefusedBind{name, p.Addr.Addr(), text, time.Now()})
	if o.log.allow("refused", p.Addr.Addr().String(), name, r.String()) {
		o.log.Warn("name refused", "name", name, "addr", p.Addr.String(), "certificate", strings.Join(p.Names, ","), "reason", text)
	}
}
