//go:build linux

package backends

import "time"

// checkChoice checks that b is the right backend for the next client of a complement (load-balancing.md, "Policies").
// That includes using the first backend again after its illness or its drain.
func (b *backend) checkChoice() {
	if b.isAtMaximum() {
		b.w.Failf("over-maximum", "%s gets a client although it has %d", backendName(b.index), b.load())
	}
	for _, other := range b.backends {
		if other.isPreferredTo(b) {
			b.w.Failf("wrong-backend", "%s gives a client to %s, which has %d, and not to %s, which has %d",
				b.Get("replicas"), backendName(b.index), b.load(), backendName(other.index), other.load())
		}
	}
}

func (b *backend) isAtMaximum() bool { return b.Is("limit", "maximum") && b.load() >= b.maximum() }

// isPreferredTo reports whether the policy has to choose b rather than other.
func (b *backend) isPreferredTo(other *backend) bool {
	switch b.Get("replicas") {
	case "in-order":
		return b.position() < other.position() && !b.isAtMaximum()
	case "least-connections":
		return b.load() < other.load()
	case "round-robin": // the complement may begin in the middle of a round
		return b.load()+1 < other.load() && b.missedRounds() > 0
	case "hash": // all clients have the same address
		return b.load() > other.load()
	}
	return false
}

// noteTurn records that b has got a client, whose attempt began at that time. A client that has waited in a listen queue since
// before the latest turn of another backend is no turn that the other has missed.
func (b *backend) noteTurn(began time.Time) {
	for _, other := range b.backends {
		if !began.Before(other.lastTurn) {
			other.missedTurns++
		}
	}
	b.lastTurn, b.missedTurns = began, 0
}

// missedRounds returns how many rounds of the pool have passed since the latest client of b.
func (b *backend) missedRounds() int { return b.missedTurns / b.replicas() }

// position returns the place of b in the final configuration; see trial.config.
func (b *backend) position() int {
	if b.index > 0 && b.Is("event", "reload") && !b.Is("pool", "one-name") {
		return b.replicas() - b.index
	}
	return b.index
}

// checkSticky checks that hash gives all clients of one address the same backend, as long as all backends are in rotation.
func (b *backend) checkSticky(m marker) {
	if !b.Is("replicas", "hash") || !b.Is("illness", "none", "redirects") || b.Is("event", "drain", "drain-all") {
		return
	}
	if home := b.homes[m.host]; home != nil && home != b {
		b.w.Failf("lost-affinity", "%v reaches %s, but its address was at %s", m, backendName(b.index), backendName(home.index))
	}
	b.homes[m.host] = b
}

// checkBackup follows load-balancing.md: a backup is used only when the others are down. Being full is no reason.
func (b *backend) checkBackup(m marker) {
	mayAllBeOut := !b.isOver && (b.Is("event", "drain-all") || b.mayTimeOut())
	if b == b.backup && !mayAllBeOut {
		b.w.Failf("needless-backup", "%v reaches the backup, although two replicas are healthy", m)
	}
}

// checkNotDrained follows api.md: "A drained backend gets no new clients".
func (b *backend) checkNotDrained(m marker) {
	r := b.results[m.id]
	isLatest := m.attempt == r.attempts-1
	isKept := b.isHomeOf(m) && b.Is("cookie", "kept-by-drains")
	if !b.drainedAt.IsZero() && !isKept && isLatest && r.attemptAt.After(b.drainedAt) {
		b.w.Failf("drain-ignored", "%v has come after the drain of %s, and reaches it", m, backendName(b.index))
	}
}
