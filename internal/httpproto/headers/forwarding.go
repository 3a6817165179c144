package headers

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// The fields by which a proxy describes its client. Only the first has a standard, RFC 7239.
const (
	Forwarded       = "Forwarded"
	ForwardedFor    = "X-Forwarded-For"
	ForwardedHost   = "X-Forwarded-Host"
	ForwardedProto  = "X-Forwarded-Proto"
	ForwardedServer = "X-Forwarded-Server"
	ForwardedPrefix = "X-Forwarded-Prefix"
	RealIP          = "X-Real-IP"

	forwardedPrefix = "X-Forwarded-"
)

// IsForwarding reports whether name is Forwarded or X-Forwarded-*.
func IsForwarding(name []byte) bool {
	return http1.EqualFold(name, Forwarded) || http1.HasPrefix(name, forwardedPrefix)
}

// ResemblesForwarding reports whether a backend may take name for Forwarded or X-Forwarded-*; see [Alike].
func ResemblesForwarding(name []byte) bool {
	return Alike(name, Forwarded) || len(name) >= len(forwardedPrefix) && Alike(name[:len(forwardedPrefix)], forwardedPrefix)
}

// DescribesClient reports whether a backend may take the field with that name for a proxy's description of the client:
// Forwarded, X-Forwarded-* or X-Real-IP, in any spelling.
func DescribesClient(name []byte) bool { return ResemblesForwarding(name) || Alike(name, RealIP) }

// A Client is what the forwarding fields say about the client of one request. Its slices are borrowed.
type Client struct {
	Addr   netip.Addr
	Local  netip.Addr // the address that the client connected to; unspecified for a pipe:// or tunnel client
	Host   []byte     // the host that the client requested; empty if it named none, as HTTP/1.0 allows
	Secure bool       // the client speaks TLS, with this gateway or with a proxy in front
	// Relayed says that another member has passed the request on, and has written Addr into its X-Forwarded-For.
	Relayed bool
	// Received are the fields of the request, with the lists that trusted proxies have begun.
	Received []http1.Field
}

// A Forwarding is one way to describe a client to the next hop. It is immutable.
type Forwarding struct {
	names       []string // the fields to write, in their order on the wire
	chain       chain
	omitsNoHost bool // omit X-Forwarded-Host, rather than leave it empty, if the client named no host
}

// A chain says how the client's address is combined with the addresses in a received X-Forwarded-For.
type chain uint8

const (
	chainExtended  chain = iota // append the client's address
	chainCompleted              // append the client's address, unless it is already the last
	chainReplaced               // send only the client's address
)

var (
	// Injected is for http.proxy with use-forwarded inject. It has the five fields that KAAZING Gateway writes. It
	// appends an address even behind a trusted proxy, because a backend that counts hops would otherwise read an
	// address that the client supplied.
	Injected = &Forwarding{
		names: []string{ForwardedHost, ForwardedProto, ForwardedFor, ForwardedServer, Forwarded}, chain: chainExtended, omitsNoHost: true,
	}
	// InjectedDeFacto is Injected without Forwarded, which some backends prefer to X-Forwarded-Host and then misread.
	InjectedDeFacto = &Forwarding{
		names: []string{ForwardedHost, ForwardedProto, ForwardedFor, ForwardedServer}, chain: chainExtended, omitsNoHost: true,
	}
	// InHandshake is for a proxy that forwards a WebSocket handshake.
	InHandshake = &Forwarding{names: []string{ForwardedFor, ForwardedProto, ForwardedHost}, chain: chainCompleted}
	// InRelay is for a request relayed to another member. That member may trust this one, so no value supplied by the
	// client is forwarded.
	InRelay = &Forwarding{names: []string{ForwardedFor, ForwardedHost, ForwardedProto}, chain: chainReplaced}
)

// InjectedBy returns the fields that use-forwarded inject writes. Either set replaces the same received fields.
func InjectedBy(omitsForwarded bool) *Forwarding {
	if omitsForwarded {
		return InjectedDeFacto
	}
	return Injected
}

// Replaces reports whether a received field with that name must not be forwarded unchanged. That is always true of
// Forwarded: if f did not extend it, it would contradict X-Forwarded-For.
func (f *Forwarding) Replaces(name []byte) bool {
	return MayNameHost(name) || http1.IsOneOf(name, f.names...)
}

// Without returns a Forwarding like f that omits the fields that e drops.
func (f *Forwarding) Without(e *Edit) *Forwarding {
	isDropped := func(name string) bool { return e.Drops([]byte(name)) }
	if !slices.ContainsFunc(f.names, isDropped) {
		return f
	}
	less := *f
	less.names = slices.DeleteFunc(slices.Clone(f.names), isDropped)
	return &less
}

// A description is a Client with its addresses formatted once for use in several fields. An unknown address is empty.
type description struct {
	*Client
	addr, local []byte
}

// addrSpace has room for the text of two addresses.
type addrSpace [2][len("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff")]byte

func (c *Client) describe(space *addrSpace) description {
	d := description{Client: c, addr: bare(c.Addr).AppendTo(space[0][:0])}
	if local := bare(c.Local); !local.IsUnspecified() {
		d.local = local.AppendTo(space[1][:0])
	}
	return d
}

// AppendLines appends the fields for c to a request head.
func (f *Forwarding) AppendLines(dst []byte, c *Client) []byte {
	d := c.describe(new(addrSpace))
	for _, name := range f.names {
		if f.writes(name, c) {
			dst = append(append(dst, name...), ':', ' ')
			dst = append(f.appendValue(dst, name, &d), '\r', '\n')
		}
	}
	return dst
}

// AppendFields appends the fields for c to a list. They share no memory with c.
func (f *Forwarding) AppendFields(dst []http1.Field, c *Client) []http1.Field {
	d, text := c.describe(new(addrSpace)), make([]byte, 0, len(f.names)*(32+len(c.Host)/2))
	for _, name := range f.names {
		if f.writes(name, c) {
			field := f.appendValue(append(text, name...), name, &d)
			dst = append(dst, http1.Field{Name: slices.Clip(field[:len(name)]), Value: slices.Clip(field[len(name):])})
			text = field[len(field):]
		}
	}
	return dst
}

func (f *Forwarding) writes(name string, c *Client) bool {
	return len(c.Host) > 0 || name != ForwardedHost || !f.omitsNoHost
}

// appendValue appends the value of one field. Host and protocol are single values, not lists, because applications
// trust the first entry.
func (f *Forwarding) appendValue(dst []byte, name string, d *description) []byte {
	switch name {
	case ForwardedHost:
		return append(dst, d.Host...)
	case ForwardedProto:
		return append(dst, d.proto()...)
	case ForwardedFor:
		return f.appendChain(dst, d)
	case ForwardedServer:
		if dst = d.appendReceived(dst, name); len(d.local) == 0 {
			return append(dst, unknownNode...)
		}
		return append(dst, d.local...)
	default:
		return d.appendElement(d.appendReceived(dst, name))
	}
}

// appendChain writes the value of X-Forwarded-For.
func (f *Forwarding) appendChain(dst []byte, d *description) []byte {
	if f.chain == chainReplaced || d.Relayed {
		return append(dst, d.addr...)
	}
	start := len(dst)
	dst = d.appendReceived(dst, ForwardedFor)
	if f.chain == chainCompleted && len(dst) > start {
		list := bytes.TrimSuffix(dst[start:], []byte(separator))
		switch last := bytes.TrimSpace(list[bytes.LastIndexByte(list, ',')+1:]); {
		case len(last) == 0:
			dst = dst[:start]
		case bytes.Equal(last, d.addr):
			return dst[:start+len(list)]
		}
	}
	return append(dst, d.addr...)
}

const separator = ", "

// appendReceived writes the received lines of a list, each followed by a separator.
func (c *Client) appendReceived(dst []byte, name string) []byte {
	for i := range c.Received {
		if !http1.EqualFold(c.Received[i].Name, name) {
			continue
		}
		value := c.Received[i].Value
		if name == Forwarded {
			value = wellFormedEnd(value)
		}
		if len(bytes.TrimSpace(value)) > 0 {
			dst = append(append(dst, value...), separator...)
		}
	}
	return dst
}

func (c *Client) proto() string {
	if c.Secure {
		return "https"
	}
	return "http"
}

// bare returns a without IPv4-in-IPv6 mapping and without its zone, which has meaning only on this host.
func bare(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }
