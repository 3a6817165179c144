//go:build checked

package checked

import "sync"

// Enabled reports whether this build has the tag "checked".
const Enabled = true

// A Scope checks memory that one loop may use only until the current callback returns. It belongs to that loop. The
// zero value is ready.
type Scope struct {
	mu       sync.Mutex // guards scratch, to which slices are added while the loop runs
	scratch  []*[]byte
	released []*entry // structs released in the current callback
}

// AddScratch registers slices to be overwritten at each [Scope.End]. Each must own its memory, and use it from the
// front.
func (s *Scope) AddScratch(slices ...*[]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scratch = append(s.scratch, slices...)
}

// Hold is like the function [Hold], but allows writes until [Scope.End], since callers up the stack may still use the
// struct.
func (s *Scope) Hold(x any) {
	e := structEntry(x)
	if structs.add(e) && len(s.released) < maxEntries { // a loop outside the engine never calls End
		s.released = append(s.released, e)
	}
}

// End says that the callback has returned.
func (s *Scope) End() {
	s.mu.Lock()
	scratch := s.scratch
	s.mu.Unlock()
	for _, p := range scratch {
		fillUsed((*p)[:0])
	}
	for _, e := range s.released {
		structs.seal(e)
	}
	clear(s.released)
	s.released = s.released[:0]
}
