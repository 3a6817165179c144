package login

import (
	"iter"
	"runtime"
	"sync"
)

// local holds the logins of this member. Event loops modify it, so its lock is never held while more than perLock
// logins are copied.
type local struct {
	mu      sync.Mutex
	logins  map[CacheKey]*localLogin
	changed map[CacheKey]bool // the keys that have changed since the last update was sent
}

// A localLogin is a login and the number of this member's clients that use it.
type localLogin struct {
	login   *CachedLogin
	clients int
}

// A change is a login that was added, or only the key of one that was removed.
type change struct {
	CacheKey
	added *CachedLogin
}

// Enter records that a client of this member uses the login l, until Leave is called.
func (c *Cache) Enter(l *CachedLogin) {
	o := &c.local
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.logins[l.Key]
	if h == nil {
		h = new(localLogin)
		o.logins[l.Key] = h
	}
	h.login = l
	h.clients++
	o.changed[l.Key] = true
}

// Leave records that a client with the login k has disconnected.
func (c *Cache) Leave(k CacheKey) {
	o := &c.local
	o.mu.Lock()
	defer o.mu.Unlock()
	if h := o.logins[k]; h != nil {
		h.clients--
		if h.clients == 0 {
			delete(o.logins, k)
			o.changed[k] = true
		}
	}
}

// perLock is the number of logins that are copied while the lock is held.
const perLock = 256

// takeChanges returns the changes since the last call.
func (o *local) takeChanges() iter.Seq[change] {
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := o.changed
	o.changed = make(map[CacheKey]bool)
	return current(o, changed)
}

// all yields every login of this member. A login that is added or removed meanwhile may be missed, but the next call of
// takeChanges reports it.
func (o *local) all() iter.Seq[change] { return current(o, o.logins) }

// current yields the current state of each login in keys. It releases the lock while it yields, which is safe because
// entries may be added and deleted between the steps of a range over a map.
func current[V any](o *local, keys map[CacheKey]V) iter.Seq[change] {
	return func(yield func(change) bool) {
		var copied []change
		flush := func() bool {
			o.mu.Unlock()
			runtime.Gosched() // a loop that waits for the lock goes first
			for _, n := range copied {
				if !yield(n) {
					return false
				}
			}
			copied = copied[:0]
			return true
		}
		o.mu.Lock()
		for k := range keys {
			n := change{CacheKey: k}
			if h := o.logins[k]; h != nil {
				n.added = h.login
			}
			copied = append(copied, n)
			if len(copied) < perLock {
				continue
			}
			if !flush() {
				return
			}
			o.mu.Lock()
		}
		flush()
	}
}
