package throttle

import "time"

// FirstOfRun reports whether an event is the first of its key after at least a minute without any. Unlike
// [Throttle.First], it allows an event that keeps repeating only once.
func (t *Throttle) FirstOfRun(key string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	w, known := t.windows[key]
	if !known && !t.makeRoom(now) {
		return false
	}
	t.windows[key] = window{end: now.Add(time.Minute), allowed: 1}
	return !now.Before(w.end)
}
