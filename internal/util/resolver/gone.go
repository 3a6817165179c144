package resolver

import "time"

// goneTime is how long a name keeps its addresses after DNS has first denied that it exists. It bridges a record that is
// deleted and created again. Later the addresses may belong to other servers.
const goneTime = 10 * time.Second

// A denial lasts from the first "no such host" for a name with addresses until it has an answer again or loses them.
type denial struct {
	since   time.Time
	recheck *time.Timer // so that the name goes on time even if nobody uses it meanwhile
}

// onDenied follows a lookup that has found no such host. Held lock: mu.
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
