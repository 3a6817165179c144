package outcomes

import (
	"encoding/binary"
	"net/netip"
	"sync/atomic"
)

// A Client returns the address of a client. All clients with the zero address count as one. A [Recorder] calls it only
// if it needs the address, which may take a system call, and does not retain it.
type Client func() netip.Addr

// An addressSet holds the first minAddresses distinct addresses that were added. An IPv6 address counts as its /64
// network. The zero value is empty, and all methods are safe for any goroutine.
type addressSet [minAddresses]atomic.Uint64

func (s *addressSet) isFull() bool { return s[len(s)-1].Load() != 0 }

func (s *addressSet) add(client Client) {
	if s.isFull() {
		return
	}
	addr := client().Unmap()
	b := addr.As16()
	if addr.Is4() {
		copy(b[:], b[8:])
	}
	s.addKey(^binary.BigEndian.Uint64(b[:])) // inverted, because 0 marks a free slot
}

func (s *addressSet) addKey(key uint64) {
	for i := range s {
		// Load again after a failed swap, because another goroutine may have just stored the same key.
		if s[i].Load() == key || s[i].CompareAndSwap(0, key) || s[i].Load() == key {
			return
		}
	}
}

func (s *addressSet) addAll(other *addressSet) {
	for i := range other {
		s.addKey(other[i].Load())
	}
}

func (s *addressSet) clear() {
	for i := range s {
		s[i].Store(0)
	}
}
