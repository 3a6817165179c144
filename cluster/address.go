package cluster

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/memberlist"
)

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// listen opens the cluster's sockets and decides what is advertised.
func (o *Options) listen() (memberlist.Transport, error) {
	if o.Transport != nil {
		return o.Transport, o.settleAddress(o.Bind.Port())
	}
	s, err := listen(append([]netip.Addr{o.Bind.Addr()}, o.Extra...), o.Bind.Port(), o.Before, o.Logger)
	if err != nil {
		return nil, err
	}
	explicit := o.Advertise.IsValid()
	if err := o.settleAddress(s.port); err != nil {
		s.Shutdown()
		return nil, err
	}
	// What is dialled sees us at the accept address; behind an IPv4 wildcard at the
	// configured one, if that is of this machine.
	source := o.Bind.Addr()
	if source == netip.IPv4Unspecified() && explicit && o.Advertise.Addr().Is4() && isLocal(o.Advertise.Addr()) {
		source = o.Advertise.Addr()
	}
	if !source.IsUnspecified() {
		s.source = &net.TCPAddr{IP: source.AsSlice()}
	}
	return s, nil
}

// settleAddress decides what is advertised, once the port is known.
func (o *Options) settleAddress(port uint16) error {
	o.Bind = netip.AddrPortFrom(o.Bind.Addr(), port)
	switch {
	case o.Advertise.IsValid() && o.Advertise.Port() == 0:
		o.Advertise = netip.AddrPortFrom(o.Advertise.Addr(), port)
	case o.Advertise.IsValid():
	case o.Bind.Addr().IsUnspecified():
		if !o.found.IsValid() {
			a, err := o.findAddress()
			if err != nil {
				return err
			}
			o.found = a
		}
		o.Advertise = netip.AddrPortFrom(o.found, port)
	default:
		o.Advertise = o.Bind
	}
	if _, ok := parseName(nameOf(o.Advertise)); !ok {
		return fmt.Errorf("cluster %q: %s cannot be advertised", o.Name, o.Advertise)
	}
	return nil
}

// MemberID is the id that a member started with o will have, if its port is
// not 0. It may ask name servers, for a second.
func (o *Options) MemberID() (string, error) {
	settled := *o
	if _, err := settled.complete(); err != nil {
		return "", err
	}
	if err := settled.settleAddress(o.Bind.Port()); err != nil {
		return "", err
	}
	o.found = settled.found
	return idOf(nameOf(settled.Advertise)), nil
}

// own reports whether dialling a would reach ourselves.
func (o *Options) own(a netip.AddrPort) bool {
	if a == o.Advertise || a == o.Bind {
		return true
	}
	return a.Port() == o.Bind.Port() && slices.ContainsFunc(append(o.Extra[:len(o.Extra):len(o.Extra)], o.Bind.Addr()), func(e netip.Addr) bool {
		return a.Addr() == e || e.IsUnspecified() && isLocal(a.Addr())
	})
}

// private reports whether nothing but this machine can reach the member.
func (o *Options) private() bool {
	return o.Bind.Addr().IsLoopback() && o.Advertise.Addr().IsLoopback() &&
		!slices.ContainsFunc(o.Extra, func(a netip.Addr) bool { return !a.IsLoopback() })
}

// bindError says why the accept address could not be had, naming it.
func bindError(addr netip.AddrPort, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("cluster accept tcp://%s: address in use by another process: %w", addr, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("cluster accept tcp://%s: not an address of this machine, which has %s: %w", addr, localAddrs(), err)
	}
	return fmt.Errorf("cluster accept tcp://%s: %w", addr, err)
}

// localAddrs lists the machine's addresses as "127.0.0.1/8, 10.0.0.7/24".
func localAddrs() string {
	var out []string
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		out = append(out, a.String())
	}
	return strings.Join(out, ", ")
}

// isLocal reports whether a is an address of this machine.
func isLocal(a netip.Addr) bool {
	addrs, _ := net.InterfaceAddrs()
	return a.IsLoopback() || hasAddr(addrs, a)
}

func hasAddr(addrs []net.Addr, a netip.Addr) bool {
	return slices.ContainsFunc(addrs, func(l net.Addr) bool {
		p, err := netip.ParsePrefix(l.String())
		return err == nil && p.Addr() == a
	})
}
