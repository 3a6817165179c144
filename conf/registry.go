package conf

import (
	"cmp"
	"slices"
)

// An Entry is one row of the registry: an element (option, property, block) or
// a service type, and what kzfast does with it.
type Entry struct {
	Parent  string    // block it stands in: "accept-options", "echo properties", "service type", ...
	Name    string    // tag; ours start with "kz:"
	Type    ValueType // of its value
	Values  []string  // the words of an Enum
	Low     int64     // bounds of an Integer; High 0: no upper bound
	High    int64
	Min     int         // how often it must stand there
	Max     int         // how often it may; Many: no bound
	Default string      // as it would be written; "" none
	Unset   string      // for the documentation: a default that follows from the host or from other options
	Alias   string      // not "": another spelling of that tag
	Until   Namespace   // not 0: only in files of that namespace or older
	Meaning string      // one line for the documentation, with the unit
	Reload  ReloadClass // when a change needs a new process
	State   State
	Note    string // the sentence that goes with any State but Served

	in           *block                                // that it stands in
	holds        *block                                // of a Block: its children
	rule         string                                // rule of a value that does not fit; "" E-4
	many         string                                // rule of one too many; "" E-3
	items        func(items []string, e *Entry) string // what is wrong with the items of a CSV; "" nothing
	syntax       *syntax                               // of its value, in place of that of Type; nil for most
	ofHost       bool                                  // its value is that of a member's own host or place
	meanings     []any                                 // of Values, in their order; nil for a label
	scopes       []scope                               // all of which a service must be in for it to have an effect
	exception    exception                             // a second default
	conditional  []conditionalDefault                  // see when
	original     *string                               // see inKaazingFiles
	zeroDefaults bool                                  // a written 0 selects the default
	emptyIsUnset bool                                  // see unsetIfEmpty
	keywords     []string                              // see withKeywords
	also         string                                // another spelling, which gets a row of its own
}

// Many is an Entry.Max without bound.
const Many = -1

// A State tells what becomes of an element in this version.
type State int

// The states.
const (
	Served  State = iota // does what it says
	Ignored              // has no effect: a warning with the Note
	Refused              // an error with the Note
)

// String gives the words of the documentation.
func (s State) String() string {
	return [...]string{"served", "ignored with warning", "refused"}[s]
}

// Status is the State with its sentence.
func (e Entry) Status() string {
	if e.Note == "" {
		return e.State.String()
	}
	return e.State.String() + ": " + e.Note
}

// KZ reports whether the element is ours.
func (e Entry) KZ() bool { return len(e.Name) > 3 && e.Name[:3] == "kz:" }

// canonical is the tag that an alias stands for, else the row's own.
func (e *Entry) canonical() string { return cmp.Or(e.Alias, e.Name) }

// row makes the row of an element with a value.
func row(name string, t ValueType, def, meaning string) Entry {
	return Entry{Name: name, Type: t, Max: 1, Default: def, Meaning: meaning}
}

// holder makes the row of an element that holds the children of a block. nil: its children depend on a
// type that is written beside it.
func holder(name string, holds *block, meaning string) Entry {
	e := row(name, Block, "", meaning)
	e.holds = holds
	return e
}

func (e Entry) times(lo, hi int) Entry             { e.Min, e.Max = lo, hi; return e }
func (e Entry) within(lo, hi int64) Entry          { e.Low, e.High = lo, hi; return e }
func (e Entry) as(s State, sentence string) Entry  { e.State, e.Note = s, sentence; return e }
func (e Entry) aliasOf(name string) Entry          { e.Alias = name; return e }
func (e Entry) or(alias string) Entry              { e.also = alias; return e }
func (e Entry) until(n Namespace) Entry            { e.Until = n; return e }
func (e Entry) breaking(value, count string) Entry { e.rule, e.many = value, count; return e }
func (e Entry) reading(s *syntax) Entry            { e.syntax = s; return e }
func (e Entry) perHost() Entry                     { e.ofHost = true; return e }

func (e Entry) each(fault func([]string, *Entry) string) Entry { e.items = fault; return e }

// A block is what an element may hold: a row for each child, in the order of the grammar.
type block struct {
	name     string
	rows     []*Entry
	byName   map[string]*Entry // the first row with each name
	anyOrder bool              // children stand in any order (§2.1)
	others   bool              // elements of any other name are taken too
	note     string            // what is told about these; "" nothing
	rule     string            // rule of an unknown element; "" E-1
	fields   *fields           // that have the values of rows
}

func blockOf(name string, rows ...Entry) *block {
	return (&block{name: name, byName: make(map[string]*Entry)}).with(rows...)
}

// with adds rows, and behind each the one of its other spelling.
func (b *block) with(rows ...Entry) *block {
	for _, e := range rows {
		e.Parent, e.in = b.name, b
		b.add(&e)
		if e.also != "" {
			alias := e.aliasOf(e.Name)
			alias.Name = e.also
			b.add(&alias)
		}
	}
	return b
}

func (b *block) add(e *Entry) {
	b.rows = append(b.rows, e)
	b.byName[e.Name] = cmp.Or(b.byName[e.Name], e)
}

func (b *block) inAnyOrder() *block               { b.anyOrder = true; return b }
func (b *block) withOthers(note string) *block    { b.others, b.note = true, note; return b }
func (b *block) unknownBreaks(rule string) *block { b.rule = rule; return b }

// row finds the row of a tag, nil when there is none.
func (b *block) row(tag string) *Entry { return b.byName[tag] }

// blocks are all there are, each behind the one that holds it.
var blocks = func() (all []*block) {
	var add func(b *block)
	add = func(b *block) {
		if b == nil || slices.Contains(all, b) {
			return
		}
		all = append(all, b)
		for _, e := range b.rows {
			add(e.holds)
		}
	}
	add(configBlock)
	for _, t := range serviceTypes {
		add(t.properties)
	}
	for _, m := range moduleTypes {
		add(moduleOptionBlocks[m])
	}
	return all
}()

// Registry lists every element, option, property and service type of the
// configuration, in the order of the grammar. The caller owns the copy.
func Registry() (all []Entry) {
	for _, b := range blocks {
		for _, e := range b.rows {
			all = append(all, *e)
		}
	}
	for _, t := range serviceTypes {
		all = append(all, t.row())
	}
	return all
}
