package login

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/util/memory"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

const (
	// GracePeriod is how long the clients of a lost member are admitted from the cache.
	GracePeriod = time.Minute

	// memoryShare limits the logins of all other members to one eighth of the memory limit. Clients whose logins do not
	// fit go to the login server.
	memoryShare = 8
)

// A CacheKey is a keyed hash of a client's credentials. It reveals nothing about them without a cluster key.
type CacheKey [16]byte

// A CachedLogin is a login server's result.
type CachedLogin struct {
	Key    CacheKey
	User   string
	Roles  []string
	Claims string    // as in a [session.Identity]
	Ends   time.Time // zero for never
}

// Cache holds the logins of the clients of all cluster members. A nil *Cache is an empty cache.
type Cache struct {
	log      *slog.Logger
	logged   throttle.Throttle
	maxBytes int64    // the size limit of all tables; 0 means a share of the memory budget, and only tests set it
	keys     [][]byte // the first is used for new hashes
	recent   atomic.Pointer[[]lostMember]
	local    local

	mu      sync.Mutex // acquired before table.mu
	remotes map[string]*remote
}

// A remote holds the cached logins of another member, and the state of synchronization with it.
type remote struct {
	synced           bool // the member has all logins of this one, except for pending changes
	received         bool
	lost             bool // the member is unreachable, and its logins were added to Cache.recent
	updatedSinceLoss bool // an update has arrived since it was lost, so a further loss starts a new grace period
	logins           *table
}

// A lostMember holds the logins of a member that recently became unreachable.
type lostMember struct {
	member string
	logins *table
	until  time.Time
}

// NewCache returns a cache for a cluster with the given keys, or nil if there are none.
func NewCache(log *slog.Logger, keys [][]byte) *Cache {
	if len(keys) == 0 {
		return nil
	}
	return &Cache{
		log: log, keys: trust.DeriveKeys(keys, "kzfast admitted client"),
		remotes: make(map[string]*remote), local: local{logins: make(map[CacheKey]*localLogin), changed: make(map[CacheKey]bool)},
	}
}

// KeyOf returns the key for a client's credentials.
func (c *Cache) KeyOf(credentials ...[]byte) CacheKey { return keyOf(c.keys[0], credentials) }

func keyOf(secret []byte, credentials [][]byte) (k CacheKey) {
	h := hmac.New(sha256.New, secret)
	for _, b := range credentials {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(b))))
		h.Write(b)
	}
	copy(k[:], h.Sum(nil))
	return k
}

// Lookup returns the login of a client whose member was recently lost, or nil. It may be called on an event loop.
func (c *Cache) Lookup(credentials func() [][]byte) *CachedLogin {
	if c == nil {
		return nil
	}
	recent := c.recent.Load()
	if recent == nil {
		return nil
	}
	now, all := time.Now(), credentials()
	for _, secret := range c.keys {
		k := keyOf(secret, all)
		for _, m := range *recent {
			if l := m.logins.get(k); l != nil && now.Before(m.until) && (l.Ends.IsZero() || now.Before(l.Ends)) {
				return l
			}
		}
	}
	return nil
}

// HandleEvent processes a cluster event about another member.
func (c *Cache) HandleEvent(e cluster.Event) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	id := e.Member.ID
	o := c.remotes[id]
	switch {
	case o == nil && e.Kind == cluster.Told:
		o = c.addRemote(id)
		fallthrough
	case e.Kind == cluster.Told:
		o.updatedSinceLoss = true
		if err := c.applyUpdate(o, e.Advert); err != nil {
			c.log.Warn("logins of another member not understood", "member", id, "err", err)
		}
	case o == nil:
	case e.Kind == cluster.LinkUp && o.lost: // the member is alive after all
		o.lost = false
		c.updateRecent(nil, id)
	case e.Kind == cluster.LinkDown, e.Kind == cluster.Gone:
		if (!o.lost || o.updatedSinceLoss) && o.logins.bytes > 0 {
			o.lost, o.updatedSinceLoss = true, false
			c.updateRecent(&lostMember{id, o.logins, time.Now().Add(GracePeriod)}, id)
		}
		if e.Kind == cluster.Gone {
			delete(c.remotes, id)
		}
	}
}

// addRemote creates the cache state for another member. The caller holds mu.
func (c *Cache) addRemote(id string) *remote {
	o := &remote{logins: newTable()}
	c.remotes[id] = o
	return o
}

func (c *Cache) limit() int64 { return cmp.Or(c.maxBytes, memory.Share(memoryShare)) }

// freeBytes returns how many more bytes the tables may use. The caller holds mu.
func (c *Cache) freeBytes() int64 {
	var tables []*table
	for _, o := range c.remotes {
		tables = append(tables, o.logins)
	}
	if recent := c.recent.Load(); recent != nil {
		for _, m := range *recent {
			if !slices.Contains(tables, m.logins) {
				tables = append(tables, m.logins)
			}
		}
	}
	free := c.limit()
	for _, t := range tables {
		free -= t.bytes
	}
	return free
}

// updateRecent updates the list of recently lost members. It removes the expired entries and the one for the member ID
// without, and appends add unless that is nil. The caller holds mu.
func (c *Cache) updateRecent(add *lostMember, without string) {
	var list []lostMember
	if old := c.recent.Load(); old != nil {
		for _, m := range *old {
			if m.member != without && time.Now().Before(m.until) {
				list = append(list, m)
			}
		}
	}
	if add != nil {
		list = append(list, *add)
	}
	if list == nil {
		c.recent.Store(nil)
		return
	}
	c.recent.Store(&list)
}
