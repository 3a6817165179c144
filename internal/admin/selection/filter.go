package selection

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A filter tells whether a session is wanted.
type filter func(*api.Session) bool

// comparisons are the operators between a field and a value, longer ones first.
var comparisons = []string{"!=", "<=", ">=", "!~", "^=", "$=", "=", "<", ">", "~"}

const (
	maxFilters     = 32
	maxFilterBytes = 1 << 10
)

// Filters are conditions that all have to hold.
type Filters struct {
	texts []string
	list  []filter
}

// Parse reads conditions as clients of the API write them. now is what ages are counted from.
func Parse(texts []string, now time.Time) (Filters, error) { return fields.parse(texts, now) }

// ParseClosed is like [Parse], with the further fields of closed sessions. The filters match only results of
// [api.ClosedSession.Session].
func ParseClosed(texts []string, now time.Time) (Filters, error) {
	return closedFields.parse(texts, now)
}

// CheckForClosing returns an error unless texts are valid filters that compare with no empty value. An empty value is
// usually an unset shell variable, and may select every session.
func CheckForClosing(texts []string) error {
	if _, err := Parse(texts, time.Now()); err != nil {
		return err
	}
	for _, text := range texts {
		if name, rest := cutName(text); slices.Contains(comparisons, rest) {
			return &api.Problem{
				Status: http.StatusBadRequest, Title: fmt.Sprintf("filter %q has no value", text),
				Detail: fmt.Sprintf("give one, or write %s? for sessions that have any, or !%[1]s for those that have none", name),
			}
		}
	}
	return nil
}

// cutName splits a filter after the name of its field.
func cutName(text string) (name, rest string) {
	rest = strings.TrimLeftFunc(text, func(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' })
	return text[:len(text)-len(rest)], rest
}

func (set fieldSet) parse(texts []string, now time.Time) (Filters, error) {
	if len(texts) > maxFilters {
		return Filters{}, &api.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("more than %d filters", maxFilters)}
	}
	all := Filters{texts: texts}
	for _, text := range texts {
		f, err := set.parseFilter(text, now)
		if err != nil {
			return Filters{}, &api.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("filter %.100q", text), Detail: err.Error()}
		}
		all.list = append(all.list, f)
	}
	return all, nil
}

// Match tells whether a session is wanted.
func (f *Filters) Match(s *api.Session) bool {
	for _, wants := range f.list {
		if !wants(s) {
			return false
		}
	}
	return true
}

// ByClient tells whether they need the addresses of clients. One that only has the word in it costs time
// and nothing else.
func (f *Filters) ByClient() bool {
	return slices.ContainsFunc(f.texts, func(text string) bool { return strings.Contains(text, "client") })
}

// parseFilter reads one condition: field=value with any of [comparisons], field? for one
// that is set, !field for one that is not.
func (set fieldSet) parseFilter(text string, now time.Time) (filter, error) {
	if len(text) > maxFilterBytes {
		return nil, fmt.Errorf("longer than %d bytes", maxFilterBytes)
	}
	if name, not := strings.CutPrefix(text, "!"); not {
		f, err := set.named(name)
		if err != nil {
			return nil, err
		}
		return func(s *api.Session) bool { return !f.isSet(s) }, nil
	}
	name, rest := cutName(text)
	f, err := set.named(name)
	if err != nil {
		return nil, err
	}
	if rest == "?" {
		return f.isSet, nil
	}
	for _, op := range comparisons {
		if value, ok := strings.CutPrefix(rest, op); ok {
			return f.compare(op, value, now)
		}
	}
	return nil, errors.New("missing operator after " + f.name + "; write " + f.name + "? for sessions that have one, or one of " + strings.Join(comparisons, " "))
}

// compare makes the condition of an operator and a value.
func (f *field) compare(op, value string, now time.Time) (filter, error) {
	switch op {
	case "~":
		return func(s *api.Session) bool { return strings.Contains(f.words(s), value) }, nil
	case "!~":
		return func(s *api.Session) bool { return !strings.Contains(f.words(s), value) }, nil
	case "^=":
		return func(s *api.Session) bool { return strings.HasPrefix(f.words(s), value) }, nil
	case "$=":
		return func(s *api.Session) bool { return strings.HasSuffix(f.words(s), value) }, nil
	}
	isSocketName := f.text != nil && (strings.HasPrefix(value, "unix:") || strings.HasPrefix(value, "pipe:"))
	if f.address != nil && !isSocketName && (op == "=" || op == "!=") {
		return f.within(value, op == "=")
	}
	want, err := f.parse(value, now)
	if err != nil {
		return nil, err
	}
	holds := map[string]func(int) bool{
		"=": func(c int) bool { return c == 0 }, "!=": func(c int) bool { return c != 0 },
		"<": func(c int) bool { return c < 0 }, "<=": func(c int) bool { return c <= 0 },
		">": func(c int) bool { return c > 0 }, ">=": func(c int) bool { return c >= 0 },
	}[op]
	if f.backwards() {
		return func(s *api.Session) bool { k := f.key(s); return f.isSet(s) && holds(want.compare(&k)) }, nil
	}
	return func(s *api.Session) bool { k := f.key(s); return holds(k.compare(&want)) }, nil
}

// within compares addresses: with a port, without one, or with a network.
func (f *field) within(value string, inside bool) (filter, error) {
	if whole, err := netip.ParseAddrPort(value); err == nil {
		return func(s *api.Session) bool { return (f.address(s) == whole) == inside }, nil
	}
	network, err := netip.ParsePrefix(value)
	if err != nil {
		a, err := netip.ParseAddr(value)
		if err != nil {
			return nil, errors.New(f.name + " must be an address: 10.1.2.3, 10.1.2.3:4567 or 10.1.0.0/16")
		}
		network = netip.PrefixFrom(a.WithZone(""), a.BitLen())
	}
	return func(s *api.Session) bool { return network.Contains(f.address(s).Addr().Unmap()) == inside }, nil
}

// parse reads a value to compare f with.
func (f *field) parse(value string, now time.Time) (key, error) {
	switch {
	case f.values != nil && !slices.Contains(f.values, value):
		return key{}, errors.New(f.name + " must be one of " + strings.Join(f.values, ", "))
	case f.text != nil:
		return key{text: value}, nil
	case f.number != nil:
		n, err := parseSize(value)
		if err != nil {
			return key{}, errors.New(f.name + " must be a number, such as 200, 10k or 1.5M")
		}
		return key{low: n}, nil
	case f.flag != nil:
		set, err := strconv.ParseBool(value)
		if err != nil {
			return key{}, errors.New(f.name + " must be true or false")
		}
		if set {
			return key{low: 1}, nil
		}
		return key{}, nil
	case f.moment != nil:
		t, err := time.Parse(time.RFC3339, value)
		if err != nil {
			return key{}, errors.New(f.name + " must be a time, such as 2026-12-18T17:00:00Z")
		}
		return momentKey(t), nil
	case f.span != nil:
		d, err := time.ParseDuration(value)
		if err != nil {
			return key{}, errors.New(f.name + " must be a duration, such as 30s, 10m or 1h30m")
		}
		return momentKey(now.Add(-d)), nil
	}
	a, err := netip.ParseAddr(value)
	if err != nil {
		return key{}, errors.New(f.name + " must be an address, such as 10.1.2.3")
	}
	return addressKey(a), nil
}

// parseSize reads a number that may end in k, M or G, of 1000 each.
func parseSize(text string) (uint64, error) {
	factor := 1.0
	for unit, f := range map[string]float64{"k": 1e3, "M": 1e6, "G": 1e9} {
		if number, ok := strings.CutSuffix(text, unit); ok {
			text, factor = number, f
		}
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && factor == 1 {
		return n, nil
	}
	x, err := strconv.ParseFloat(text, 64)
	if err == nil && (x < 0 || x*factor >= 1<<63 || x != x) {
		err = strconv.ErrRange
	}
	return uint64(x * factor), err
}
