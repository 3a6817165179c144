package access

import (
	"maps"
	"sync"
	"time"
)

// logouts are logins that ended before their passes expired. A member refuses such a pass only if it knows of
// the logout. So members tell each other, and one that has just started asks the others first.
type logouts struct {
	mu    sync.Mutex
	ended map[string]time.Time // by login: when its last pass expires
	since time.Time            // all logouts after this are known
}

// maxEnded is how many logouts are remembered. When there are more, an eighth is forgotten.
const maxEnded = 4096

// end makes all passes of a login worthless.
func (l *logouts) end(p pass, now time.Time) { l.add(p.id, p.since.Add(loginTime), now) }

func (l *logouts) add(id string, until, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ended) >= maxEnded {
		for id, until := range l.ended {
			if now.After(until) || len(l.ended) > maxEnded*7/8 {
				delete(l.ended, id)
			}
		}
	}
	l.ended[id] = until
}

func (l *logouts) hasEnded(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ended := l.ended[id]
	return ended
}

// covers reports whether a logout of p would be known.
func (l *logouts) covers(p pass) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return p.since.UnixMicro() >= l.since.UnixMicro() // as exact as a pass is
}

// Logouts is what a member tells others.
type Logouts struct {
	Ended map[string]time.Time `json:"ended,omitempty"` // logins
	Since time.Time            `json:"since"`
}

// Logouts is what this member knows.
func (c *Control) Logouts() *Logouts {
	l := &c.passes.logouts
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.ended, func(_ string, until time.Time) bool { return time.Now().After(until) })
	return &Logouts{maps.Clone(l.ended), l.since}
}

// Hear takes over what another member knows; nil: it does not say.
func (c *Control) Hear(k *Logouts) {
	if k == nil {
		return
	}
	l := &c.passes.logouts
	for id, until := range k.Ended {
		l.add(id, until, time.Now())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.Since.Before(l.since) {
		l.since = k.Since
	}
}

// resume takes over what was known before a reload. Nobody else uses l yet.
func (l *logouts) resume(k *Kept) {
	maps.Copy(l.ended, k.Ended)
	l.since = k.EndedSince
}
