package acme

import (
	"crypto/rand"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A replica is this member's copy of the cluster's certificates. It includes hosts that only other members serve, so
// that their replacements need no new order. It never touches the disk.
type replica struct {
	o        *Options
	log      *slog.Logger
	logged   throttle.Throttle
	board    *board
	rank     string                   // breaks ties when members elect who orders a certificate; the lowest wins
	received map[string]chan struct{} // for each of our hosts, signaled when a certificate or a schedule arrives
	polls    chan struct{}            // a semaphore for the elections that are polling other members
	fetched  chan struct{}            // closed when the initial fetch from the other members is over

	mu      sync.Mutex
	loaded  bool // the certificate directory has been read
	entries map[string]entry
	claims  map[string]time.Time // hosts that this member wants to order, and when each claim lapses
	pulled  map[string]string    // by member, the latest revision that was fetched completely

	schedules map[string]schedule // by host
}

// An entry is the newest known certificate of a host.
type entry struct {
	*bundle
	unsaved bool // it came from another member, and is not on disk yet
}

func newReplica(o *Options, log *slog.Logger, b *board) *replica {
	r := &replica{
		o: o, log: log, board: b, rank: rand.Text(), received: make(map[string]chan struct{}),
		polls: make(chan struct{}, maxIssuing), fetched: make(chan struct{}),
		entries: make(map[string]entry), claims: make(map[string]time.Time), pulled: make(map[string]string),
		schedules: make(map[string]schedule),
	}
	for _, host := range o.Hosts {
		r.received[host] = make(chan struct{}, 1)
	}
	if o.Ask != nil { // the first advert must say that this member shares certificates
		b.revision = rand.Text()
		b.update()
	}
	return r
}

// Inherit copies the certificates and schedules that the Manager of the previous configuration holds in memory, and
// joins its queue of DNS commands. Call it before Start.
func (m *Manager) Inherit(previous *Manager) {
	m.issuer.command.shareQueue(previous.issuer.command)
	if m.o.Directory == previous.o.Directory {
		previous.replica.mu.Lock()
		defer previous.replica.mu.Unlock()
		m.replica.entries = maps.Clone(previous.replica.entries)
		m.replica.schedules = maps.Clone(previous.replica.schedules)
	}
}

// Unsaved returns, in PEM, a certificate of host that is newer than its [Options.Files], or nil.
func (m *Manager) Unsaved(host string) (chain, key []byte) {
	if e := m.replica.get(host); e.unsaved {
		return e.Chain, e.Key
	}
	return nil, nil
}

// announce advertises a new revision, so that the other members pull from this one.
func (r *replica) announce() {
	if r.o.Ask != nil {
		r.board.change(func() { r.board.revision = rand.Text() })
	}
}

func (r *replica) get(host string) entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.entries[host]
}

// setStored records b, which may be nil, as the certificate of host on disk.
func (r *replica) setStored(host string, b *bundle) {
	r.mu.Lock()
	old := r.entries[host]
	if old.isNewerThan(b) {
		if old.unsaved {
			r.mu.Unlock()
			return
		}
		clear(r.pulled) // the files were lost, so fetch from all members again
	}
	r.entries[host] = entry{bundle: b}
	changed := r.loaded && (b.isNewerThan(old.bundle) || old.isNewerThan(b))
	r.mu.Unlock()
	if changed {
		r.announce()
	}
}

// setLoaded records that the certificate directory has been read, so that the replica can respond to other members.
func (r *replica) setLoaded() {
	r.mu.Lock()
	r.loaded = true
	r.mu.Unlock()
	r.announce()
}

// adopt stores a verified certificate from another member if it is newer than ours, and reports whether it was.
func (r *replica) adopt(host string, b *bundle) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !b.isNewerThan(r.entries[host].bundle) {
		return false
	}
	r.entries[host] = entry{b, true}
	r.notify(host)
	return true
}

// notify wakes the goroutine of host, if this member has one.
func (r *replica) notify(host string) { tasks.Signal(r.received[host]) }

// request builds the request for certificates newer than ours, for host or for all hosts if host is empty. It also
// drops expired certificates.
func (r *replica) request(host string) request {
	q := request{
		Directory: r.o.Directory, Host: host,
		Versions: make(map[string]int64), Obtained: make(map[string]int64),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	q.Schedules = r.schedulesOf(host)
	for name, e := range r.entries {
		if !e.isValid() {
			delete(r.entries, name)
		} else if host == "" || host == name {
			q.Versions[name], q.Obtained[name] = e.version(), e.obtained
		}
	}
	return q
}
