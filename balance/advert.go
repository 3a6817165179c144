package balance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// State is what a member says about itself. Only [Up] members receive clients.
type State uint8

// The states of a member, in the order of its life; an up one may be full at
// times. A value above Full comes from a newer release and counts as not up.
const (
	Starting State = iota // not yet bound
	Up                    // takes clients
	Draining              // keeps its clients, takes no new ones
	Leaving               // about to be gone
	Full                  // keeps its clients and has no room for another
)

// An Advert is everything one member tells the others about its balanced
// services. It replaces the member's previous advert as a whole. The zero
// value is a starting member that offers nothing.
type Advert struct {
	State State
	// Name is the stable configured name of the member: affinity cookies are
	// bound to it, so it must survive a restart. Empty stands for the member id.
	Name string
	// Conns is the number of client connections the member holds now.
	Conns uint32
	// Challenges are those of certificate authorities that other members may be asked,
	// in a form that is opaque here.
	Challenges []byte
	// Management are the URIs at which KAAZING Gateway's Command Center page manages
	// the member.
	Management []string
	// Meetings are where inner gateways connect to the member.
	Meetings []Meeting
	// Backends are those to which the member connects for other members, in a form that is opaque here.
	Backends []byte
	// Entries holds one element per balance URI and service.
	Entries []Entry
}

// A Meeting is a meeting place of a member.
type Meeting struct {
	Place string // its URI, which may be that of all members
	Own   string // the same with a host that leads to this one alone; "" if none is known
}

// An Entry offers one service under one balance URI.
type Entry struct {
	Balance string // canonical balance URI, equal to a balancer's accept URI
	Service string // configured name of the service
	Type    string // its type, such as "echo"
	// Targets are the service's accept URIs in canonical form.
	Targets []string
	// Disabled are further ones, to which balancers send no clients for now.
	Disabled []string
	// Plain: targets with a secure scheme are reached in plain text, because TLS ends in front
	// of the member.
	Plain bool
	// HasFeed marks a broadcast that is receiving its feed.
	HasFeed bool
	// Weight is the share of clients under [Weighted]; 0 counts as 1.
	Weight uint16
}

// Bounds of an advert. Package cluster says how long a record may be.
const (
	MaxAdvertBytes = 256<<10 - 256 // leaves room for the record around it
	MaxEntries     = 1024
	MaxTargets     = 64   // per entry
	MaxNameBytes   = 255  // names, service, type
	MaxURIBytes    = 2048 // balance and target URIs
)

func checkName(what, s string) error {
	if len(s) > MaxNameBytes {
		return fmt.Errorf("%s of %d bytes, limit %d", what, len(s), MaxNameBytes)
	}
	if !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("%s %s: control character or invalid UTF-8", what, quote(s))
	}
	return nil
}

// checkURI bounds what may be copied into a Location header: visible ASCII only.
func checkURI(what, s string) error {
	if len(s) == 0 || len(s) > MaxURIBytes {
		return fmt.Errorf("%s URI of %d bytes, limit 1 to %d", what, len(s), MaxURIBytes)
	}
	for i := range len(s) {
		if s[i] <= ' ' || s[i] >= 0x7f {
			return fmt.Errorf("%s URI %s: byte 0x%02x at %d is not visible ASCII", what, quote(s), s[i], i)
		}
	}
	return nil
}

// canonical returns the entries and their targets in the order of the wire
// form, targets without repetition. It does not change a.
func (a *Advert) canonical() []Entry {
	es := slices.Clone(a.Entries)
	for i := range es {
		for _, list := range []*[]string{&es[i].Targets, &es[i].Disabled} {
			ts := slices.Clone(*list)
			slices.Sort(ts)
			*list = slices.Compact(ts)
		}
	}
	slices.SortFunc(es, compareEntries)
	return es
}

func compareEntries(a, b Entry) int {
	return cmp.Or(
		cmp.Compare(a.Balance, b.Balance),
		cmp.Compare(a.Service, b.Service),
		cmp.Compare(a.Type, b.Type),
		slices.Compare(a.Targets, b.Targets),
		slices.Compare(a.Disabled, b.Disabled),
		cmp.Compare(a.Weight, b.Weight),
		cmp.Compare(truth(a.Plain), truth(b.Plain)),
		cmp.Compare(truth(a.HasFeed), truth(b.HasFeed)),
	)
}

func truth(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// quote quotes a text of the configuration that may be too long to show.
func quote(s string) string {
	const show = 80
	if len(s) > show {
		return fmt.Sprintf("%q…", s[:show])
	}
	return fmt.Sprintf("%q", s)
}
