package auth

import (
	"crypto/sha256"
	"math/rand/v2"
	"sync"
)

// A boundedMap is a cache from hashes to values with a bounded total weight. Reads take no lock. The zero value is
// empty.
type boundedMap[V any] struct {
	entries sync.Map // from digest to *weighted[V]

	mu     sync.Mutex // serializes writers
	weight int
}

type digest = [sha256.Size]byte

type weighted[V any] struct {
	value  *V
	weight int
}

// get returns nil for an unknown key.
func (m *boundedMap[V]) get(key digest) *V {
	if e, ok := m.entries.Load(key); ok {
		return e.(*weighted[V]).value
	}
	return nil
}

// add stores value under key and returns it, or returns the value that key already has. It evicts other entries to keep
// the total weight within limit.
func (m *boundedMap[V]) add(key digest, value *V, weight, limit int) *V {
	m.mu.Lock()
	defer m.mu.Unlock()
	if old := m.get(key); old != nil {
		return old
	}
	if weight > limit {
		return value
	}
	for m.weight+weight > limit {
		m.evict()
	}
	m.entries.Store(key, &weighted[V]{value, weight})
	m.weight += weight
	return value
}

// evict removes a random eighth of the entries. A sync.Map always ranges in the same order, so its first entries would
// be a poor choice.
func (m *boundedMap[V]) evict() {
	for key, e := range m.entries.Range {
		if rand.IntN(8) == 0 {
			m.entries.Delete(key)
			m.weight -= e.(*weighted[V]).weight
		}
	}
}

func (m *boundedMap[V]) all(yield func(digest, *V) bool) {
	m.entries.Range(func(key, e any) bool { return yield(key.(digest), e.(*weighted[V]).value) })
}
