// Package registry holds the state that outlasts a reload, such as counters and the health of backends.
//
// The process has one [Registry]. Each configuration looks up what it needs through a [Scope], and gets the very
// objects that the running configuration uses, so a reload copies nothing:
//
//	scope := r.NewScope()
//	counts := registry.Lookup[socketCounts](scope, addr) // the running configuration's, or new ones
//	scope.Commit()                                       // not after a failed reload or a dry run
//
// A commit frees whatever the scope has not looked up. A scope that is never committed leaves the registry as it was.
package registry

import (
	"reflect"
	"sync/atomic"
)

// A Registry holds the objects of the running configuration. The zero value is empty. It is safe for any goroutine.
type Registry struct {
	committed atomic.Pointer[Scope]
}

// A Scope holds the objects of one configuration. It belongs to the goroutine that builds the configuration, and must
// not be used after [Scope.Commit].
type Scope struct {
	registry *Registry
	objects  map[entry]any
}

// An entry is the map key of an object. It includes the type, so objects of different types may have the same key.
type entry struct {
	kind reflect.Type
	key  any
}

// NewScope returns the scope of a configuration that is about to be built.
func (r *Registry) NewScope() *Scope {
	return &Scope{registry: r, objects: make(map[entry]any, r.Len())}
}

// Len returns the number of objects of the running configuration.
func (r *Registry) Len() int {
	if s := r.committed.Load(); s != nil {
		return len(s.objects)
	}
	return 0
}

// Lookup is [LookupFunc] for a type whose zero value is ready to use.
func Lookup[T any](s *Scope, key any) *T { return LookupFunc(s, key, func() *T { return new(T) }) }

// LookupFunc returns the object of type T with the given key, which must be comparable. If neither s nor the running
// configuration has one, it calls create. If s is nil, it always calls create.
func LookupFunc[T any](s *Scope, key any, create func() *T) *T {
	if s == nil {
		return create()
	}
	e := entry{reflect.TypeFor[T](), key}
	object := s.objects[e]
	if running := s.registry.committed.Load(); object == nil && running != nil {
		object = running.objects[e]
	}
	if object == nil {
		object = create()
	}
	s.objects[e] = object
	return object.(*T)
}

// Commit makes s the scope of the running configuration.
func (s *Scope) Commit() { s.registry.committed.Store(s) }
