package multicast

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

const (
	magic       = "HAB1"
	maxDatagram = 128 // bytes
	macLen      = 16

	protocolMin = 1
	protocolMax = 1
)

// A kind says what a datagram is for.
type kind byte

const (
	announce kind = 1 // here I am
	query    kind = 2 // here I am, and who else is?
)

// Reasons to drop a datagram. The first three are legal: another cluster, or another
// program, uses the same group.
var (
	errForeign   = errors.New("another cluster's or program's datagram")
	errOtherName = fmt.Errorf("%w: another cluster name", errForeign)
	errOtherKey  = fmt.Errorf("%w: another key", errForeign)
	errShape     = errors.New("malformed datagram")
	errMAC       = errors.New("signature does not verify")
	errProtocol  = errors.New("no common beacon protocol")
)

// A front is what every datagram begins with.
type front struct {
	Magic         [len(magic)]byte
	Kind          kind
	_             byte
	Length        uint16
	Tag           [8]byte
	Instance, Seq uint64
	Min, Max      byte
	Port          uint16
}

var frontLen = binary.Size(front{})

// A datagram is what a sender says in one.
type datagram struct {
	kind     kind
	instance uint64
	seq      uint64 // microseconds since 1970
	addr     netip.AddrPort
}

// A key signs and checks the datagrams of one cluster.
type key struct {
	secret []byte
	tag    [8]byte
}

func newKey(secret []byte, cluster string) key {
	k := key{secret: secret}
	copy(k.tag[:], k.sign([]byte("tag"+cluster)))
	return k
}

// sign gives the shortened HMAC of b.
func (k *key) sign(b []byte) []byte {
	h := hmac.New(sha256.New, k.secret)
	h.Write(b)
	return h.Sum(nil)[:macLen]
}

// encode gives d signed with k.
func (d *datagram) encode(k *key) []byte {
	ip := d.addr.Addr().AsSlice()
	f := front{
		Kind: d.kind, Length: uint16(frontLen + 1 + len(ip) + 1 + macLen), Tag: k.tag,
		Instance: d.instance, Seq: d.seq, Min: protocolMin, Max: protocolMax, Port: d.addr.Port(),
	}
	copy(f.Magic[:], magic)
	b, _ := binary.Append(nil, binary.BigEndian, &f) // fails for other types only
	b = append(append(b, byte(len(ip))), ip...)
	b = append(b, 0) // empty extension area
	return append(b, k.sign(b)...)
}

// parse checks b against every key and decodes it. It keeps nothing of b.
func parse(b []byte, keys []key) (datagram, error) {
	var f front
	_, err := binary.Decode(b, binary.BigEndian, &f)
	at := slices.IndexFunc(keys, func(k key) bool { return k.tag == f.Tag })
	switch body := len(b) - macLen; {
	case err != nil || string(f.Magic[:]) != magic:
		return datagram{}, errForeign
	case int(f.Length) != len(b) || len(b) > maxDatagram || body <= frontLen:
		return datagram{}, errShape
	case at < 0 && slices.ContainsFunc(keys, func(k key) bool { return hmac.Equal(b[body:], k.sign(b[:body])) }):
		return datagram{}, errOtherName
	case at < 0:
		return datagram{}, errOtherKey
	case !hmac.Equal(b[body:], keys[at].sign(b[:body])):
		return datagram{}, errMAC
	case f.Min > protocolMax || f.Max < protocolMin:
		return datagram{}, fmt.Errorf("%w: theirs %d to %d, ours %d to %d", errProtocol, f.Min, f.Max, protocolMin, protocolMax)
	default:
		addr, ok := cutAddr(b[frontLen:body])
		if !ok || f.Port == 0 || f.Kind != announce && f.Kind != query {
			return datagram{}, errShape
		}
		return datagram{f.Kind, f.Instance, f.Seq, netip.AddrPortFrom(addr, f.Port)}, nil
	}
}

// cutAddr reads the address and checks the extension area behind it.
func cutAddr(b []byte) (addr netip.Addr, ok bool) {
	n := 1 + int(b[0])
	if len(b) <= n || len(b) != n+1+int(b[n]) {
		return addr, false
	}
	addr, ok = netip.AddrFromSlice(b[1:n])
	return addr.Unmap(), ok && !addr.IsUnspecified() && !addr.IsMulticast()
}
