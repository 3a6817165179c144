package resolver

import "time"

// goneTime is how long a name keeps its addresses after DNS first says that it does not exist. It covers a record that
// is deleted and created again. After that, the addresses may belong to other servers.
const goneTime = 10 * time.Second

// A denial is the state of a name that still has addresses although DNS says "no such host". It ends when a lookup
// succeeds, or when the name loses its addresses after goneTime.
type denial struct {
	since   time.Time
	recheck *time.Timer // looks the name up after goneTime, even if nothing uses it meanwhile
}

// onDenied handles a lookup that has returned "no such host". Held lock: mu.
func (n *Name) onDenied() {
	switch {
	case len(n.addrs) == 0:
	case n.denial == nil:
		n.denial = &denial{time.Now(), time.AfterFunc(goneTime, n.onRecheck)}
	case time.Since(n.denial.since) >= goneTime:
		n.answer, n.omitted = answer{}, nil
		n.endDenial()
	}
}

func (n *Name) onRecheck() {
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	if n.denial != nil {
		n.start()
	}
}

func (n *Name) endDenial() {
	if n.denial != nil {
		n.denial.recheck.Stop()
		n.denial = nil
	}
}
