package acme

import "encoding/json"

// Snapshot returns, for the next process, what may be in memory only: the certificates from other members that could
// not be saved, and the schedules. It holds private keys. m may be nil.
func (m *Manager) Snapshot() []byte {
	if m == nil {
		return nil
	}
	r := m.replica
	r.mu.Lock()
	defer r.mu.Unlock()
	s := response{Directory: r.o.Directory, Bundles: make(map[string]bundle), Schedules: r.schedulesOf("")}
	for host, e := range r.entries {
		if e.unsaved {
			s.Bundles[host] = *e.bundle
		}
	}
	text, _ := json.Marshal(s) // strings, bytes and plausible times always encode
	return text
}

// Restore takes over a [Manager.Snapshot], unless that is empty or of another CA. Call it before Start.
func (m *Manager) Restore(snapshot []byte) {
	var s response
	if json.Unmarshal(snapshot, &s) != nil || s.Directory != m.o.Directory {
		return
	}
	m.replica.mergeSchedules(s.Schedules)
	for host, b := range s.Bundles {
		if b.verify(host) == nil {
			m.replica.adopt(host, &b)
		}
	}
}
