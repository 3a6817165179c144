package auth

import (
	"crypto/sha256"
	"math/rand/v2"
	"sync"
)

// A boundedMap maps hashes to values, and is read without a lock. The zero value is empty.
type boundedMap[V any] struct {
	entries sync.Map // of *weighted[V]

	mu     sync.Mutex // of writers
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

// add stores value unless key has one, and returns the one that counts. It evicts others to keep the total weight within limit.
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

// evict forgets a random eighth. A sync.Map always ranges in the same order, so its first entries would be a poor choice.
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
