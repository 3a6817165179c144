package reverse

import (
	"encoding/binary"
	"fmt"
	"net/netip"
)

// Subprotocol is the WebSocket subprotocol of a rendezvous.
const Subprotocol = "socks/5+"

// Constants of SOCKS 5 (RFC 1928).
const (
	socksVersion = 5

	methodDedicated = 0x00 // the method "no authentication", which selects a dedicated tunnel
	methodLink      = 0x80 // the first method for private use, which selects a multiplexed link
	methodNone      = 0xFF

	commandBind = 2

	replySuccess     = 0
	replyNotAllowed  = 2
	replyUnknownName = 5
	replyNoCommand   = 7

	addressIPv4   = 1
	addressDomain = 3
	addressIPv6   = 4
	addressURI    = 0xFE // an extension of KAAZING Gateway
)

// maxURI is the maximum length of a name, in bytes.
const maxURI = 4096

// greeting opens every connection of an inner gateway, and offers both kinds of tunnel.
var greeting = []byte{socksVersion, 2, methodDedicated, methodLink}

// parseGreeting parses the greeting at the start of p and returns its length, or 0 if p is incomplete.
func parseGreeting(p []byte) (methods []byte, n int, err error) {
	switch {
	case len(p) > 0 && p[0] != socksVersion:
		return nil, 0, notSOCKS(p)
	case len(p) < 2 || len(p) < 2+int(p[1]):
		return nil, 0, nil
	}
	return p[2 : 2+int(p[1])], 2 + int(p[1]), nil
}

func notSOCKS(p []byte) error { return fmt.Errorf("received %.32q, which is not SOCKS 5", p) }

// A socksMessage is a SOCKS request or reply; both have the same layout.
type socksMessage struct {
	code byte       // command or reply code
	uri  string     // set for the textual address types
	addr netip.Addr // set for the IP address types
	port uint16
}

// parseSOCKS parses the message at the start of p and returns its length, or 0 if p is incomplete.
func parseSOCKS(p []byte) (m socksMessage, n int, err error) {
	if len(p) > 0 && p[0] != socksVersion {
		return m, 0, notSOCKS(p)
	}
	if len(p) < 8 && (len(p) < 5 || p[3] != addressDomain) {
		return m, 0, nil
	}
	from, size, padding := 4, 4, 0
	switch p[3] {
	case addressIPv4:
	case addressIPv6:
		size = 16
	case addressDomain:
		from, size = 5, int(p[4])
	case addressURI:
		length := binary.BigEndian.Uint32(p[4:])
		if length > maxURI {
			return m, 0, fmt.Errorf("a name of %d bytes, limit %d", length, maxURI)
		}
		from, size, padding = 8, int(length), 1
	default:
		return m, 0, fmt.Errorf("address type %#02x, which SOCKS 5 does not have", p[3])
	}
	n = from + size + padding + 2
	if len(p) < n {
		return m, 0, nil
	}
	m.code, m.port = p[1], binary.BigEndian.Uint16(p[n-2:])
	if address := p[from : from+size]; from == 4 {
		m.addr, _ = netip.AddrFromSlice(address)
	} else {
		m.uri = string(address)
	}
	return m, n, nil
}

// append encodes m. A missing address is sent as 0.0.0.0.
func (m socksMessage) append(b []byte) []byte {
	b = append(b, socksVersion, m.code, 0)
	switch {
	case m.uri != "":
		b = binary.BigEndian.AppendUint32(append(b, addressURI), uint32(len(m.uri)))
		b = append(append(b, m.uri...), 0)
	case m.addr.Is6():
		b = append(append(b, addressIPv6), m.addr.AsSlice()...)
	case m.addr.Is4():
		b = append(append(b, addressIPv4), m.addr.AsSlice()...)
	default:
		b = append(b, addressIPv4, 0, 0, 0, 0)
	}
	return binary.BigEndian.AppendUint16(b, m.port)
}

// clientReply returns the second reply to BIND, which announces a client and its address.
func clientReply(client netip.AddrPort) socksMessage {
	return socksMessage{code: replySuccess, addr: client.Addr().Unmap(), port: client.Port()}
}

// client returns the address in a [clientReply], or fallback if it has none.
func (m socksMessage) client(fallback netip.AddrPort) netip.AddrPort {
	if !m.addr.IsValid() || m.addr.IsUnspecified() {
		return fallback
	}
	return netip.AddrPortFrom(m.addr.Unmap(), m.port)
}
