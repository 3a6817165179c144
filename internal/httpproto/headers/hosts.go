package headers

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Hosts are the host names that a service accepts, and so the only valid forwarded hosts. Many proxies pass on a
// client's X-Forwarded-Host, and a backend that builds links from it would send its users to a host of the client's
// choice. The zero value accepts none.
type Hosts struct {
	Names   []string // in lower case, without a port; an IPv6 address in brackets and in its shortest form
	Domains []string // the domains of wildcard hosts: example.com for *.example.com
	Any     bool     // the service accepts every host
}

// Accepts reports whether authority has one of the names, with any port.
func (h *Hosts) Accepts(authority []byte) bool {
	if h.Any {
		return true
	}
	if !http1.IsAuthority(authority) {
		return false
	}
	var scratch [64]byte
	name := http1.TrimPort(http1.AppendAuthority(scratch[:0], authority))
	for _, domain := range h.Domains {
		if http1.MatchWildcard(domain, name) != nil {
			return true
		}
	}
	return http1.IsOneOf(name, h.Names...)
}

// From returns the hosts that a sender may name as forwarded hosts. Only a trusted proxy or another member may use a
// wildcard, because the other hosts under it may belong to other tenants, or have their own services and logins.
func (h *Hosts) From(isTrusted bool) Hosts {
	if isTrusted {
		return *h
	}
	return Hosts{Names: h.Names, Any: h.Any}
}

// Filter removes the hosts that h does not accept from X-Forwarded-Host and Forwarded. It returns the remaining fields
// and one of the removed hosts, if any. public, the host that the client is known to have requested, is always
// accepted. Entries before the last [maxEntries] are removed too. Filter does not modify fields, and allocates only if
// it removes something.
func (h *Hosts) Filter(fields []http1.Field, public []byte) (kept []http1.Field, removed []byte) {
	if h.Any || !mayNameHosts(fields) {
		return fields, nil
	}
	fields, unread := lastEntries(fields)
	check := hostCheck{h, public}
	for i, f := range fields {
		value, foreign := check.filter(f)
		if foreign != nil && removed == nil {
			kept, removed = slices.Clone(fields[:i]), foreign
		}
		if removed != nil && (foreign == nil || len(value) > 0) {
			kept = append(kept, http1.Field{Name: f.Name, Value: value})
		}
	}
	if removed == nil {
		return fields, unread
	}
	return kept, removed
}

// maxEntries is how many elements and parameters of X-Forwarded-Host and Forwarded are checked in one request. A proxy
// adds about five, and only the client can have written more.
const maxEntries = 256

// lastEntries trims the fields that may name a host to their last maxEntries entries, which are those added by proxies.
// It also returns a sample of the removed text, or nil if it removed nothing.
func lastEntries(fields []http1.Field) (kept []http1.Field, removed []byte) {
	count := func(list []byte) int { return 1 + bytes.Count(list, []byte{','}) + bytes.Count(list, []byte{';'}) }
	total := 0
	for i := range fields {
		if MayNameHost(fields[i].Name) {
			total += count(fields[i].Value)
		}
	}
	if total <= maxEntries {
		return fields, nil
	}
	left := maxEntries
	for _, f := range slices.Backward(fields) {
		if MayNameHost(f.Name) {
			unread := f.Value
			for len(unread) > 0 && left >= 0 {
				rest, element := CutLastElement(unread)
				if left -= count(element); left >= 0 {
					unread = rest
				}
			}
			if f.Value = bytes.TrimLeft(f.Value[len(unread):], ","+blanks); len(unread) > 0 {
				removed = unread
			}
			if len(f.Value) == 0 {
				continue
			}
		}
		kept = append(kept, f)
	}
	slices.Reverse(kept)
	return kept, removed
}

// MayNameHost reports whether a backend may read a forwarded host from the field with that name.
func MayNameHost(name []byte) bool { return Alike(name, ForwardedHost) || Alike(name, Forwarded) }

func mayNameHosts(fields []http1.Field) bool {
	for i := range fields {
		if MayNameHost(fields[i].Name) {
			return true
		}
	}
	return false
}

// A hostCheck validates the forwarded hosts of one request.
type hostCheck struct {
	hosts  *Hosts
	public []byte
}

// filter returns the value of f without unaccepted hosts, and one of the removed hosts, or nil if there is none.
func (c hostCheck) filter(f http1.Field) (value, foreign []byte) {
	if !MayNameHost(f.Name) {
		return f.Value, nil
	}
	for list := f.Value; len(list) > 0 && foreign == nil; {
		var element []byte
		list, element = CutLastElement(list)
		_, foreign = c.filterElement(f.Name, element)
	}
	if foreign == nil {
		return f.Value, nil
	}
	var elements [][]byte
	for list := f.Value; len(list) > 0; {
		var element []byte
		list, element = CutLastElement(list)
		if element, _ = c.filterElement(f.Name, element); len(element) > 0 {
			elements = append(elements, element)
		}
	}
	slices.Reverse(elements)
	return bytes.Join(elements, []byte(separator)), foreign
}

// filterElement removes unaccepted hosts from one list element of the header with the given name. It returns the rest
// of the element, and one removed host or nil.
func (c hostCheck) filterElement(name, element []byte) (kept, foreign []byte) {
	if !Alike(name, Forwarded) {
		if c.isForeign(element) {
			return nil, element
		}
		return element, nil
	}
	for param := range params(element) {
		if host := hostIn(param); c.isForeign(host) {
			foreign = host
		}
	}
	if foreign == nil {
		return element, nil
	}
	var others [][]byte
	for param := range params(element) {
		if !c.isForeign(hostIn(param)) {
			others = append(others, param)
		}
	}
	return bytes.Join(others, []byte{';'}), foreign
}

func (c hostCheck) isForeign(host []byte) bool {
	return len(host) > 0 && !bytes.Equal(host, c.public) && !c.hosts.Accepts(host)
}

// hostIn returns the host that a parameter of Forwarded names. If the parameter contains "host=" in any other form, it
// returns the whole parameter. That includes a host with a backslash: no valid host needs an escape, and if a backend
// copies the backslash into a link, browsers end the host there.
func hostIn(param []byte) []byte {
	if name, value := splitParam(param); http1.EqualFold(name, "host") && bytes.IndexByte(param, '\\') < 0 {
		return value
	}
	if hidesHost(param) {
		return param
	}
	return nil
}

// hidesHost reports whether a backend that searches Forwarded for "host=", instead of parsing it, finds a host in
// param.
func hidesHost(param []byte) bool {
	for i, c := range param {
		if c|0x20 == 'h' && http1.HasPrefix(param[i:], "host") && bytes.HasPrefix(bytes.TrimLeft(param[i+len("host"):], blanks), []byte{'='}) {
			return true
		}
	}
	return false
}
