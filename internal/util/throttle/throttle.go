// Package throttle keeps an event that repeats from flooding the log.
//
//	if suppressed, ok := t.Allow(host, 10, time.Second, time.Now()); ok {
//		log.Warn("lookup failed", "host", host, "suppressed", suppressed)
//	}
package throttle

import (
	"maps"
	"sync"
	"time"
)

// MaxKeys bounds the keys that a [Throttle] tracks. While that many are within their interval, new keys are suppressed.
const MaxKeys = 4096

// A Throttle counts events by key, to limit how often each is logged. The zero value is ready to use. It is safe for
// any goroutine, and takes no other lock while it holds its own.
type Throttle struct {
	mu      sync.Mutex
	windows map[string]window
	sweptAt time.Time
}

type window struct {
	end        time.Time
	allowed    int
	suppressed int // events suppressed since the last allowed one
}

// Allow lets burst events of a key pass in each interval. It reports whether this one is to be logged, and if so how
// many were suppressed before it.
func (t *Throttle) Allow(key string, burst int, interval time.Duration, now time.Time) (suppressed int, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w, known := t.windows[key]
	if !known && !t.makeRoom(now) {
		return 0, false
	}
	if !now.Before(w.end) {
		w.end, w.allowed = now.Add(interval), 0
	}
	ok = w.allowed < burst
	if ok {
		suppressed, w.suppressed = w.suppressed, 0
		w.allowed++
	} else {
		w.suppressed++
	}
	t.windows[key] = w
	return suppressed, ok
}

// First reports whether an event is the first of its key for a minute.
func (t *Throttle) First(key string, now time.Time) bool {
	_, ok := t.Allow(key, 1, time.Minute, now)
	return ok
}

// Reset forgets key, so that its next event is allowed.
func (t *Throttle) Reset(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.windows, key)
}

// makeRoom reports whether another key can be tracked. A full table is swept at most once a second.
func (t *Throttle) makeRoom(now time.Time) bool {
	if t.windows == nil {
		t.windows = make(map[string]window)
	}
	if len(t.windows) >= MaxKeys && now.Sub(t.sweptAt) >= time.Second {
		t.sweptAt = now
		maps.DeleteFunc(t.windows, func(_ string, w window) bool { return !now.Before(w.end) })
	}
	return len(t.windows) < MaxKeys
}
