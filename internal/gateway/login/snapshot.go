package login

import (
	"time"

	"github.com/kzfast/kzfast/internal/auth"
)

// Fetched is the snapshot of what the realms have learned from outside, and could not learn again while its source is
// down. Its field names are part of the snapshot format.
type Fetched struct {
	Keys map[string]auth.FetchedKeys // by the URL in <keys>
	Lost []LostLogins
}

// LostLogins are the cached logins of a member that has failed within the [GracePeriod].
type LostLogins struct {
	Member string
	IsGone bool                // it has left the cluster, and is not only unreachable
	Left   time.Duration       // of the grace period
	Logins map[CacheKey]string // as in a table
}

// SnapshotFetched returns the issuers' keys, and the logins of lost members.
func (l *Logins) SnapshotFetched() Fetched {
	f := Fetched{Keys: make(map[string]auth.FetchedKeys), Lost: l.Clients.snapshotLost()}
	for url, last := range l.keys {
		if keys := last.Load(); keys != nil {
			f.Keys[url] = *keys
		}
	}
	return f
}

// RestoreFetched takes over the parts of f that the configuration still has a use for.
func (l *Logins) RestoreFetched(f Fetched) {
	for url, keys := range f.Keys {
		if last := l.keys[url]; last != nil {
			last.Store(&keys)
		}
	}
	l.Clients.restoreLost(f.Lost)
}

// snapshotLost leaves out the members that are alive, since they send their logins to the new process.
func (c *Cache) snapshotLost() (list []LostLogins) {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if recent := c.recent.Load(); recent != nil {
		for _, m := range *recent {
			o := c.remotes[m.member]
			list = append(list, LostLogins{m.member, o == nil || !o.lost, time.Until(m.until), m.logins.clone()})
		}
	}
	return list
}

func (c *Cache) restoreLost(list []LostLogins) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range list {
		if m.Left <= 0 || len(m.Logins) == 0 {
			continue
		}
		t := &table{logins: m.Logins}
		for _, fields := range t.logins {
			t.bytes += sizeOf(fields)
		}
		if !m.IsGone {
			c.remotes[m.Member] = &remote{lost: true, logins: t}
		}
		c.updateRecent(&lostMember{m.Member, t, time.Now().Add(m.Left)}, m.Member)
	}
}
