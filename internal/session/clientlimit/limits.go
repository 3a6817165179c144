// Package clientlimit limits what one client may use of a service: which networks it may come from, how often it may
// connect, how many connections it may hold, and how fast it may send.
//
//	limits := tables.Limits(rules) // once for each service and configuration
//	denied := limits.Denies(addr)
//	wait := limits.Handshake(addr, now)
//	claim, exceeded := limits.Reserve(addr, user) // after the login
//	defer claim.Release()
//
// The package only counts: it knows no sockets, answers no client and starts no goroutine.
package clientlimit

import (
	"hash/fnv"
	"hash/maphash"
	"net/netip"
)

// An Option identifies one of the limits by its configuration option.
type Option uint8

// The values of Option.
const (
	None Option = iota
	Allow
	Deny
	HandshakeRate
	Connections
	UserConnections
	MessageRate
	ByteRate
	NumOptions
)

// String returns the name of the option in the configuration.
func (o Option) String() string {
	return [NumOptions]string{
		"", "kz:client.allow", "kz:client.deny", "kz:client.handshake.rate", "kz:client.connections", "kz:user.connections",
		"kz:client.message.rate", "kz:client.byte.rate",
	}[o]
}

// A Rate describes a token bucket that holds up to Burst tokens and gains PerSecond tokens each second. The zero value
// means no limit.
type Rate struct{ PerSecond, Burst float64 }

// IsSet reports whether r is a limit.
func (r Rate) IsSet() bool { return r.PerSecond > 0 }

// Rules are the limits of one service. A zero field is no limit.
type Rules struct {
	Service         string // the service's name; rules with the same name share their counts
	Allow, Deny     []netip.Prefix
	IPv6Prefix      int // leading bits of an IPv6 address that identify a client
	Handshakes      Rate
	Connections     int
	UserConnections int
	Traffic         Traffic
}

// Tables hold the counts of all services of a process, and survive reloads. They are safe for any goroutine, and
// acquire no other lock while holding their own.
type Tables struct {
	seed        maphash.Seed
	connections counts
	handshakes  buckets
}

// NewTables returns empty tables, which take a few kilobytes until a limit uses them.
func NewTables() *Tables { return &Tables{seed: maphash.MakeSeed()} }

// Limits apply the rules of one service. They are immutable, and safe for any goroutine.
type Limits struct {
	Rules
	tables   *Tables
	service  uint64 // hash of the service's name, the same in every process
	networks Networks
	readOnly bool
}

// Limits returns the limits that enforce r with the counts in t, or nil if r limits nothing.
func (t *Tables) Limits(r Rules) *Limits {
	if len(r.Allow)+len(r.Deny)+r.Connections+r.UserConnections == 0 && !r.Handshakes.IsSet() && !r.Traffic.IsSet() {
		return nil
	}
	name := fnv.New64a()
	_, _ = name.Write([]byte(r.Service)) // it never fails
	return &Limits{Rules: r, tables: t, service: name.Sum64(), networks: NewNetworks(r.Allow, r.Deny)}
}

// A client is one IPv4 address or IPv6 prefix at one service.
type client struct {
	service uint64
	addr    [16]byte
}

// clientAt returns the key of the client at addr. ok is false for a peer without an IP address, such as another service
// behind a pipe.
func (l *Limits) clientAt(addr netip.Addr) (c client, ok bool) {
	if addr, ok = canonical(addr); !ok {
		return c, false
	}
	if addr.Is6() {
		p, _ := addr.Prefix(l.IPv6Prefix) // cannot fail for a length from 0 to 128
		addr = p.Addr()
	}
	return client{l.service, addr.As16()}, true
}

func canonical(addr netip.Addr) (_ netip.Addr, isIP bool) {
	addr = addr.Unmap().WithZone("")
	return addr, addr.IsValid() && !addr.IsUnspecified()
}

// ReadOnly returns limits whose Handshake and Reserve decide as those of l do, but change no count. l may be nil.
func (l *Limits) ReadOnly() *Limits {
	if l == nil {
		return nil
	}
	c := *l
	c.readOnly = true
	return &c
}
