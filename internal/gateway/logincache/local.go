package logincache

import "sync"

// local holds the logins of this member. Event loops modify it, so holders of its lock do no more than copy.
type local struct {
	mu      sync.Mutex
	logins  map[Key]*localLogin
	changed map[Key]bool // since the last update was sent
}

// A localLogin is a login and the number of this member's clients that use it.
type localLogin struct {
	login   *Login
	clients int
}

// A change is a login that was added, or only the key of one that was removed.
type change struct {
	Key
	added *Login
}

// Enter records a client of this member, until Leave.
func (c *Clients) Enter(l *Login) {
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

// Leave removes a client whose connection has ended.
func (c *Clients) Leave(k Key) {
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

// take returns the changes since the last call, and every login too if withAll is set.
func (o *local) take(withAll bool) (changes, all []change) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for k := range o.changed {
		n := change{Key: k}
		if h := o.logins[k]; h != nil {
			n.added = h.login
		}
		changes = append(changes, n)
	}
	clear(o.changed)
	if withAll {
		all = make([]change, 0, len(o.logins))
		for k, h := range o.logins {
			all = append(all, change{k, h.login})
		}
	}
	return changes, all
}
