package login

import (
	"maps"
	"sync"
)

// A [Cache] is a cache of logins that is replicated across the cluster. When a member is lost, its clients reconnect to
// the others all at once. For a short time they are admitted from the cache, which spares the login servers that load.
//
// Members exchange a keyed hash of each client's credentials, together with the login server's result.

// entryBytes estimates the memory overhead of a cached login: its slot in a map that has just grown, plus the rounding
// of its allocation.
const entryBytes = 100

// A table holds the logins of one other member. They stay encoded, which takes less than half the
// memory, and few are ever read.
type table struct {
	bytes int64 // guarded by Cache.mu

	// mu guards the logins. Writers also hold Cache.mu. Event loops take mu, so it is held for only one login at a
	// time.
	mu     sync.RWMutex
	logins map[CacheKey]string
}

func newTable() *table { return &table{logins: make(map[CacheKey]string)} }

func sizeOf(fields string) int64 { return entryBytes + int64(len(fields)) }

// get returns the login with the key k, or nil.
func (t *table) get(k CacheKey) *CachedLogin {
	t.mu.RLock()
	fields, ok := t.logins[k]
	t.mu.RUnlock()
	if !ok {
		return nil
	}
	l, err := ReadCachedLogin([]byte(fields))
	if err != nil {
		return nil
	}
	l.Key = k
	return l
}

// put stores l, unless that would make t larger than maxBytes. An earlier login with the same key is
// removed in any case, because its roles may be out of date.
func (t *table) put(l *CachedLogin, maxBytes int64) bool {
	t.remove(l.Key)
	fields := string(l.appendResult(nil))
	if t.bytes+sizeOf(fields) > maxBytes {
		return false
	}
	t.bytes += sizeOf(fields)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.logins[l.Key] = fields
	return true
}

func (t *table) remove(k CacheKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if fields, ok := t.logins[k]; ok {
		t.bytes -= sizeOf(fields)
		delete(t.logins, k)
	}
}

// clone returns a copy of the encoded logins.
func (t *table) clone() map[CacheKey]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return maps.Clone(t.logins)
}
