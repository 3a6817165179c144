package snmp

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// An agent has the objects and answers requests. It belongs to the worker.
type agent struct {
	o         Options
	key       string // instance key of a gateway without a cluster
	now       time.Time
	parts     [8]part // by first number below enterprise
	intervals []*interval
	switched  map[int]bool // services whose notifications are on
	machine   machine
	sessions  sessions
	told      told
}

// A part is what lies below one number, as it was a moment ago.
type part struct {
	at   time.Time
	list objects
}

// fresh is how old a value may be.
const fresh = time.Second

func newAgent(o Options) *agent {
	var key [8]byte
	_, _ = rand.Read(key[:])
	a := &agent{o: o, key: hex.EncodeToString(key[:]), switched: make(map[int]bool)}
	a.machine.open()
	a.intervals = newIntervals()
	return a
}

// read are the functions that make the parts.
var read = [8]func(*agent) objects{
	1: (*agent).configuration, 2: (*agent).gateway, 3: (*agent).services, 4: (*agent).sessionTable,
	5: (*agent).system, 6: (*agent).processors, 7: (*agent).cards,
}

func (a *agent) part(n int) objects {
	if n <= 0 || n >= len(read) {
		return nil
	}
	p := &a.parts[n]
	if a.now.Sub(p.at) >= fresh {
		l := read[n](a)
		for _, i := range a.intervals {
			if i.at[0] == n {
				l.add(int(i.every.Milliseconds()), i.at...)
			}
		}
		l.sort()
		*p = part{a.now, l}
	}
	return p.list
}

// below is name without enterprise; false when the name is not below it.
func below(name oid) ([]int, bool) {
	if len(name) < len(enterprise) || !name[:len(enterprise)].Equal(enterprise) {
		return nil, false
	}
	return name[len(enterprise):], true
}

func (a *agent) value(name oid) any {
	at, ok := below(name)
	if !ok || len(at) == 0 || a.part(at[0]) == nil {
		return noSuchObject
	}
	l := a.part(at[0])
	if i, same := l.find(at); same {
		return l[i].value
	}
	return noSuchInstance
}

// next is the object after name.
func (a *agent) next(name oid) binding {
	at, ok := below(name)
	first := 1
	switch {
	case ok && len(at) > 0:
		first = max(at[0], 1)
	case !ok && slices.Compare(name, enterprise) > 0:
		first = len(read)
	}
	for n := first; n < len(read); n++ {
		l := a.part(n)
		i, same := l.find(at)
		if same {
			i++
		}
		if i < len(l) {
			return binding{named(l[i].at...), l[i].value}
		}
	}
	return binding{name, endOfMIB}
}

// An answer collects values until there are too many bytes of them.
type answer struct {
	list []binding
	room int
	full bool
}

// maxAnswer is about the size of an answer in bytes. 1000 sessions take a fourth of it.
const maxAnswer = 4 << 20

func (l *answer) add(b binding) {
	if fn, ok := b.value.(func() any); ok {
		b.value = fn()
	}
	l.room -= 16 + 2*len(b.name)
	switch v := b.value.(type) {
	case string:
		l.room -= len(v)
	case element:
		l.room -= len(v)
	}
	if l.full = l.full || l.room < 0; !l.full {
		l.list = append(l.list, b)
	}
}

// SNMP's numbers of errors (RFC 3416 §3).
const (
	tooBig             = 1
	genErr             = 5
	wrongValue         = 10
	authorizationError = 16
	notWritable        = 17
)

// answer does what a request asks for; nil when nothing is answered.
func (a *agent) answer(r *request, by api.Operator) []byte {
	a.now = time.Now()
	l := answer{room: maxAnswer}
	status, index := 0, 0
	op := "read"
	if r.kind == set {
		op = "change"
	}
	answered := a.o.Asked(op)
	defer func() { answered(map[bool]int{true: http.StatusOK, false: http.StatusBadRequest}[status == 0]) }()
	switch r.kind {
	case get:
		for _, b := range r.bindings {
			l.add(binding{b.name, a.value(b.name)})
		}
	case getNext:
		for _, b := range r.bindings {
			l.add(a.next(b.name))
		}
	case getBulk:
		a.bulk(&l, r)
		l.full = false
	case subtree:
		a.subtrees(&l, r.bindings)
		l.full = false
	case set:
		status, index = a.set(r.bindings, by)
		l.list = r.bindings
	default:
		return nil
	}
	if l.full {
		status, l.list = tooBig, nil
	}
	return encode(response, r.id, status, index, l.list)
}

// bulk answers a GETBULK (RFC 3416 §4.2.3).
func (a *agent) bulk(l *answer, r *request) {
	once := min(max(r.first, 0), len(r.bindings))
	for _, b := range r.bindings[:once] {
		l.add(a.next(b.name))
	}
	last := slices.Clone(r.bindings[once:])
	for range r.second {
		more := false
		for i := range last {
			last[i] = a.next(last[i].name)
			l.add(last[i])
			more = more || last[i].value != any(endOfMIB)
		}
		if !more || l.full {
			return
		}
	}
}

// subtrees gives all that is below some names: the first object of each, then the others. A
// name with nothing below it comes back itself.
func (a *agent) subtrees(l *answer, roots []binding) {
	first := make([]binding, len(roots))
	for i, root := range roots {
		first[i] = a.next(root.name)
		if !inside(first[i], root.name) {
			first[i] = binding{root.name, endOfMIB}
		}
		l.add(first[i])
	}
	for i, root := range roots {
		if first[i].value == any(endOfMIB) {
			continue
		}
		for b := a.next(first[i].name); !l.full && inside(b, root.name); b = a.next(b.name) {
			l.add(b)
		}
	}
}

func inside(b binding, root oid) bool {
	return b.value != any(endOfMIB) && len(b.name) > len(root) && b.name[:len(root)].Equal(root)
}

// instance is the key by which the page knows a member.
func (a *agent) instance(m *api.Member) string {
	if m.Self && m.Instance == "" {
		return a.key
	}
	return m.Instance
}

// managed reports whether a service has sessions that are shown. A meeting place has none.
func managed(s *api.Service) bool {
	return !strings.HasPrefix(s.Type, "management.") && s.Type != "reverse"
}
