package http1

import "slices"

// A Layout is the form of a response head. HTTP gives the order of header fields no meaning, but scripts compare heads
// as text, so each service keeps the layout that it was released with.
type Layout uint8

const (
	// LayoutSorted is KAAZING Gateway's (protocol.md §1.4): HTTP/1.1, and all fields sorted by name.
	LayoutSorted Layout = iota
	// LayoutCloseLast repeats the client's version in the status line. Connection is the last field, except for
	// HTTP/1.0.
	LayoutCloseLast
	// LayoutDateLast is net/http's: like LayoutCloseLast, but Date follows the sorted fields, and Set-Cookie is among
	// them.
	LayoutDateLast
)

var fieldClose = Field{Name: []byte("Connection"), Value: []byte("close")}

// AddClose adds "Connection: close" at the position that r.Layout prescribes, unless r already has that header.
func (r *Reply) AddClose() {
	for i := range r.Fields {
		if f := &r.Fields[i]; f.is("Connection") && ListHas(f.Value, "close") {
			return
		}
	}
	if r.Layout == LayoutSorted || r.HTTP10 {
		r.Fields = append(r.Fields, fieldClose)
	} else {
		r.Last = append(r.Last, fieldClose)
	}
}

// version is the beginning of the status line.
func (r *Reply) version() string {
	if r.HTTP10 && r.Layout != LayoutSorted {
		return "HTTP/1.0 "
	}
	return "HTTP/1.1 "
}

// sort puts h in the order of the layout, and returns it.
func (l Layout) sort(h []Field) []Field {
	if l != LayoutDateLast {
		return Sort(h)
	}
	slices.SortStableFunc(h, func(a, b Field) int { return compareFold(a.Name, b.Name) })
	return h
}
