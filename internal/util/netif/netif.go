// Package netif lists the network interfaces of this host with their addresses. A container host has hundreds, and on
// Linux package net is too slow for them: [net.Interface.Addrs] reads the addresses of all interfaces for each one, and
// [net.Interfaces] their statistics too.
package netif

import (
	"net"
	"net/netip"
	"slices"
)

// An Interface is a network interface with its unicast addresses, in the kernel's order.
type Interface struct {
	net.Interface
	Addresses []Address
}

// An Address is an interface's address, without a zone, and the length of its network prefix.
type Address struct {
	netip.Prefix
	Label string // on Linux, of an IPv4 address: the interface's name, or an alias such as eth0:1
}

// Has reports whether a is one of the interface's addresses.
func (i Interface) Has(a netip.Addr) bool {
	return slices.ContainsFunc(i.Addresses, func(own Address) bool { return own.Addr() == a })
}

// Links returns all interfaces without their addresses. Only the index, the name and the flags are set on every system.
func Links() ([]net.Interface, error) { return links() }

// List is [Links] with the addresses.
func List() ([]Interface, error) {
	links, err := Links()
	if err != nil {
		return nil, err
	}
	byIndex, err := addressesByIndex(links)
	if err != nil {
		return nil, err
	}
	list := make([]Interface, len(links))
	for i, link := range links {
		list[i] = Interface{link, byIndex[link.Index]}
	}
	return list, nil
}
