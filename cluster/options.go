package cluster

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// A Transport carries the packets and streams of a member.
type Transport = memberlist.Transport

// Options says how to be a member. Name and Bind are needed, the zero value of
// all else works.
type Options struct {
	Name      string         // cluster name: members with other names never join
	Bind      netip.AddrPort // accept address: of this machine, or a wildcard; port 0 takes a free one
	Extra     []netip.Addr   // further accept addresses, on Bind's port
	Advertise netip.AddrPort // what others dial; zero = Bind, for a wildcard the address by which the seeds are reached

	// Seeds are "host:port" each; a host name is resolved anew in every round.
	// One live member suffices.
	Seeds []string

	// OnlySeeds takes no members but those on this host or at addresses of Seeds. It is for members that
	// strangers can reach, and does nothing when there are Keys.
	OnlySeeds bool

	// Ephemeral says that members never return, and that Seeds list all that exist. One that is gone is
	// forgotten when no seed has its address any more.
	Ephemeral bool

	Multicast netip.AddrPort // group to find members on; zero = none
	Interface string         // its interface; "" = the one that owns Bind
	TTL       int            // its hops, 1 to 255

	// Keys encrypt and authenticate all member traffic: 16, 24 or 32 bytes
	// each, the first one encrypts, all decrypt. Without any, whoever reaches
	// the accept address can join; see [Cluster.Open].
	Keys [][]byte

	Profile Profile // how soon silence is death
	Product string  // software version shown to others, cut at 32 bytes

	Logger *slog.Logger // nil = none

	// Events is called in order on one goroutine of the cluster. It may call
	// the cluster's methods, except Leave and Shutdown.
	Events func(Event)

	// Before is what this process was before a reload replaced it; nil: it has just begun.
	// The others see no member come or go then.
	Before *Past

	// Transport replaces TCP and UDP on Bind, for a simulated network.
	Transport Transport

	found netip.Addr // what a wildcard Bind advertises, once that is decided

	// For tests.
	settle   time.Duration // longest that Start waits for a first member; 0 = 1.5 s, negative = not at all
	lookup   lookup        // nil = the system's
	now      time.Time     // process start; zero = now
	instance uint64        // 0 = random

	interfaceAddrs func() ([]net.Addr, error) // nil = the system's
}

// complete checks the options and fills in defaults.
func (o *Options) complete() ([]seed, error) {
	o.Name = strings.TrimSpace(o.Name)
	if o.Name == "" {
		return nil, fmt.Errorf("cluster name is empty")
	}
	if !o.Bind.IsValid() {
		return nil, fmt.Errorf("cluster %q: no accept address", o.Name)
	}
	o.Bind = unmap(o.Bind)
	if o.Advertise.IsValid() {
		o.Advertise = unmap(o.Advertise)
		if a := o.Advertise.Addr(); a.IsUnspecified() || a.IsMulticast() || a.Zone() != "" {
			return nil, fmt.Errorf("cluster %q: %s cannot be advertised", o.Name, o.Advertise)
		}
	}
	if err := checkKeys(o.Keys); err != nil {
		return nil, err
	}
	if o.Profile > WAN {
		return nil, fmt.Errorf("cluster %q: profile %d unknown", o.Name, o.Profile)
	}
	var seeds []seed
	for _, text := range o.Seeds {
		s, err := parseSeed(text)
		if err != nil {
			return nil, err
		}
		seeds = append(seeds, s)
	}
	o.OnlySeeds = o.OnlySeeds && len(o.Keys) == 0
	if len(o.Product) > maxProduct {
		o.Product = o.Product[:maxProduct]
	}
	if o.Before != nil {
		o.instance, o.now, o.settle = o.Before.Instance, time.UnixMilli(int64(o.Before.Epoch)), -1
	}
	o.settle = cmp.Or(o.settle, settleDefault)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.lookup == nil {
		o.lookup = systemLookup
	}
	if o.interfaceAddrs == nil {
		o.interfaceAddrs = net.InterfaceAddrs
	}
	if o.now.IsZero() {
		o.now = time.Now()
	}
	return seeds, nil
}
