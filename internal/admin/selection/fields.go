package selection

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A key is the value of a session's field, as it is compared: a number, of 128 bits for
// addresses, or a text.
type key struct {
	high, low uint64
	text      string
}

func (k *key) compare(other *key) int {
	switch {
	case k.high != other.high:
		return cmp.Compare(k.high, other.high)
	case k.low != other.low:
		return cmp.Compare(k.low, other.low)
	}
	return strings.Compare(k.text, other.text)
}

// A field is one of those that sessions are filtered and sorted by. Exactly one of the
// functions is set, except that a text may also have an address, with which = and != compare networks.
type field struct {
	name    string
	text    func(*api.Session) string
	number  func(*api.Session) uint64
	flag    func(*api.Session) bool
	moment  func(*api.Session) time.Time
	span    func(*api.Session) time.Time // the field is the time that has passed since then
	address func(*api.Session) netip.AddrPort

	values []string // all values of a text, if there is a fixed set
}

// A fieldSet holds the fields of one kind of session.
type fieldSet []field

var fields = fieldSet{
	{name: "member", text: func(s *api.Session) string { return s.Member }},
	{name: "id", number: func(s *api.Session) uint64 { return uint64(s.ID) }},
	{name: "service", text: func(s *api.Session) string { return s.Service }},
	{name: "type", text: func(s *api.Session) string { return s.Type }},
	{name: "transport", text: func(s *api.Session) string { return s.Transport }},
	{name: "client", address: func(s *api.Session) netip.AddrPort { return s.Client }},
	{name: "user", text: func(s *api.Session) string { return s.User }},
	{name: "opened", moment: func(s *api.Session) time.Time { return s.Opened }},
	{name: "active", moment: func(s *api.Session) time.Time { return s.Active }},
	{name: "bytesIn", number: func(s *api.Session) uint64 { return s.BytesIn }},
	{name: "bytesOut", number: func(s *api.Session) uint64 { return s.BytesOut }},
	{name: "messagesIn", number: func(s *api.Session) uint64 { return s.MessagesIn }},
	{name: "messagesOut", number: func(s *api.Session) uint64 { return s.MessagesOut }},
	{name: "balanced", flag: func(s *api.Session) bool { return s.Balanced }},
	{name: "closing", flag: func(s *api.Session) bool { return s.Closing }},
	{name: "absentSince", moment: func(s *api.Session) time.Time { return s.AbsentSince }},
	{name: "age", span: func(s *api.Session) time.Time { return s.Opened }},
	{name: "idle", span: func(s *api.Session) time.Time { return s.Active }},
	{name: "absent", span: func(s *api.Session) time.Time { return s.AbsentSince }},
}

// closedFields adds the fields that say how a session has ended.
var closedFields = slices.Concat(fields, fieldSet{
	{name: "closed", moment: func(s *api.Session) time.Time { return s.Ended.Closed }},
	{name: "closedBy", text: func(s *api.Session) string { return s.Ended.ClosedBy }, values: api.Closers},
	{name: "cause", text: func(s *api.Session) string { return s.Ended.Cause }, values: api.Causes},
	{name: "code", number: func(s *api.Session) uint64 { return uint64(s.Ended.Code) }},
	{name: "codeUnknown", flag: func(s *api.Session) bool { return s.Ended.CodeUnknown }},
	{name: "reason", text: func(s *api.Session) string { return s.Ended.Reason }},
	{name: "detail", text: func(s *api.Session) string { return s.Ended.Detail }},
	{name: "backend", text: func(s *api.Session) string { return s.Ended.Backend }, address: backendAddress},
})

// backendAddress returns the backend of a closed session, or the zero value if it has none with an IP address.
func backendAddress(s *api.Session) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(s.Ended.Backend)
	return addr
}

// Fields are the names of what sessions are filtered and sorted by.
func Fields() []string { return fields.names() }

// ClosedFields returns the names of the fields by which closed sessions are filtered.
func ClosedFields() []string { return closedFields.names() }

func (set fieldSet) names() []string {
	names := make([]string, len(set))
	for i := range set {
		names[i] = set[i].name
	}
	return names
}

// named finds a field, or says which there are.
func (set fieldSet) named(name string) (*field, error) {
	for i := range set {
		if set[i].name == name {
			return &set[i], nil
		}
	}
	return nil, fmt.Errorf("there is no field %q; fields are %s", name, strings.Join(set.names(), ", "))
}

// isSet tells whether a session has a value in f.
func (f *field) isSet(s *api.Session) bool {
	switch {
	case f.text != nil:
		return f.text(s) != ""
	case f.number != nil:
		return f.number(s) != 0
	case f.flag != nil:
		return f.flag(s)
	case f.moment != nil:
		return !f.moment(s).IsZero()
	case f.span != nil:
		return !f.span(s).IsZero()
	}
	return f.address(s).IsValid()
}

// words is the value of f as a client of the API reads it.
func (f *field) words(s *api.Session) string {
	switch {
	case f.text != nil:
		return f.text(s)
	case f.number != nil:
		return strconv.FormatUint(f.number(s), 10)
	case f.flag != nil:
		return strconv.FormatBool(f.flag(s))
	case f.moment != nil:
		return f.moment(s).Format(time.RFC3339Nano)
	case f.address != nil:
		return f.address(s).String()
	}
	return ""
}

// key is the value of f for comparing. Times that passed since a moment are compared by
// the moment, which does not change between two pages: see [field.backwards].
func (f *field) key(s *api.Session) key {
	switch {
	case f.text != nil:
		return key{text: f.text(s)}
	case f.number != nil:
		return key{low: f.number(s)}
	case f.flag != nil:
		if f.flag(s) {
			return key{low: 1}
		}
		return key{}
	case f.moment != nil:
		return momentKey(f.moment(s))
	case f.span != nil:
		return momentKey(f.span(s))
	}
	return addressKey(f.address(s).Addr())
}

// backwards tells that the larger value has the smaller key.
func (f *field) backwards() bool { return f.span != nil }

func momentKey(t time.Time) key {
	if t.IsZero() {
		return key{}
	}
	return key{low: uint64(max(t.UnixNano(), 0))}
}

// addressKey leaves the port out.
func addressKey(a netip.Addr) key {
	b := a.As16()
	return key{high: binary.BigEndian.Uint64(b[:8]), low: binary.BigEndian.Uint64(b[8:])}
}
