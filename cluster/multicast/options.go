package multicast

import (
	"fmt"
	"log/slog"
	"net/netip"
)

// Options says what to announce, where, and who is told of others.
type Options struct {
	Group     netip.AddrPort // IPv4 group address and port
	Interface string         // name of the interface to use; "" = the one that owns Local
	Local     netip.Addr     // address that chooses the interface; unspecified = all that can multicast
	TTL       int            // hops, 1 to 255

	Cluster  string         // cluster name; only a keyed hash of it travels
	Keys     [][]byte       // at least one: the first signs, all verify
	Self     netip.AddrPort // advertised member address
	Instance uint64         // this process's instance; datagrams with it are our own

	// Found is called with the address in each new datagram of another member, on
	// a goroutine of the beacon: it must not block. The datagram may be a replay:
	// the address is a place to try, not a member.
	Found func(netip.AddrPort)

	// Count is told of each datagram: dir is in or out, result is ok, own, foreign,
	// malformed, bad_mac or bad_version. nil = nobody counts.
	Count func(dir, result string)

	Logger *slog.Logger
}

func (o *Options) complete() error {
	g := o.Group.Addr().Unmap()
	if !g.Is4() || !g.IsMulticast() || o.Group.Port() == 0 {
		return fmt.Errorf("multicast group %q: not an IPv4 group address (224.0.0.0 to 239.255.255.255) with a port", o.Group)
	}
	o.Group = netip.AddrPortFrom(g, o.Group.Port())
	if !o.Self.IsValid() || o.Self.Port() == 0 || o.Self.Addr().IsUnspecified() {
		return fmt.Errorf("multicast group %s: member address %q cannot be announced", o.Group, o.Self)
	}
	if o.Count == nil {
		o.Count = func(string, string) {}
	}
	if o.TTL < 1 || o.TTL > 255 {
		return fmt.Errorf("multicast group %s: ttl %d, allowed 1 to 255", o.Group, o.TTL)
	}
	return nil
}
