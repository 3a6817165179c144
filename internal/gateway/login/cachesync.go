package login

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// An update, the message that tells other members of login changes, is a format number followed by fields with these
// tags (see package formats).
const (
	tagWantsAll = iota + 1 // the sender has received no update from the receiver yet
	tagAdded               // a login, itself encoded as fields
	tagRemoved             // a login's key
)

const (
	tagKey = iota + 1
	tagUser
	tagRole
	tagEnds // in Unix seconds
	tagClaims
)

const (
	syncInterval = 500 * time.Millisecond
	maxParallel  = 8 // the number of members to which an update is sent concurrently

	// maxUpdateBytes keeps an update small enough for the cluster's class of small messages, which a member reads
	// without a concurrency limit.
	maxUpdateBytes = 60 << 10
	// updateGap is the pause between the updates of one round, because a member drops the messages that it cannot
	// queue.
	updateGap = 5 * time.Millisecond
)

// Cluster is the part of a cluster that Run uses.
type Cluster interface {
	Members() []cluster.Member
	Tell(member string, b []byte) error
}

// Run sends added and removed logins to the other members until ctx ends.
func (c *Cache) Run(ctx context.Context, all Cluster) {
	t := tasks.AfterAligned(syncInterval)
	for {
		select {
		case <-ctx.Done():
			return
		case <-t:
			t = tasks.AfterAligned(syncInterval)
			c.expire()
			c.sendUpdates(ctx, all)
		}
	}
}

// expire frees the logins of members whose grace period is over.
func (c *Cache) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.updateRecent(nil, "")
}

// sendUpdates sends the changes to the members that are in sync, and all logins to the rest.
func (c *Cache) sendUpdates(ctx context.Context, all Cluster) {
	synced, unsynced, wantsAll := c.beginRound(all.Members())
	c.send(ctx, all, synced, encodeUpdates(c.local.takeChanges(), false))
	c.send(ctx, all, unsynced, encodeUpdates(c.local.all(), wantsAll))
}

// beginRound splits the IDs of the other members into those that are in sync and those that are not, and marks all as
// in sync. wantsAll reports that this member needs all logins of an unsynced one.
func (c *Cache) beginRound(members []cluster.Member) (synced, unsynced []string, wantsAll bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range members {
		if m.Self {
			continue
		}
		o := c.remotes[m.ID]
		if o == nil {
			o = c.addRemote(m.ID)
		}
		if o.synced {
			synced = append(synced, m.ID)
			continue
		}
		unsynced, o.synced, wantsAll = append(unsynced, m.ID), true, wantsAll || !o.received
	}
	return synced, unsynced, wantsAll
}

// send sends each update to the members before it encodes the next one.
func (c *Cache) send(ctx context.Context, all Cluster, members []string, updates iter.Seq[[]byte]) {
	if len(members) == 0 {
		return
	}
	for update := range updates {
		members = c.tell(all, members, update)
		if len(members) == 0 || ctx.Err() != nil {
			return
		}
		time.Sleep(updateGap)
	}
}

// tell sends an update to members, and returns those that received it. The others are marked as out of sync, so they
// get all logins in the next round.
func (c *Cache) tell(all Cluster, members []string, update []byte) (reached []string) {
	var senders errgroup.Group
	senders.SetLimit(maxParallel)
	for _, id := range members {
		senders.Go(func() error {
			err := all.Tell(id, update)
			c.mu.Lock()
			defer c.mu.Unlock()
			if err == nil {
				reached = append(reached, id)
			} else if o := c.remotes[id]; o != nil {
				o.synced = false
			}
			return nil
		})
	}
	_ = senders.Wait()
	return reached
}

// encodeUpdates encodes changes as updates of at most maxUpdateBytes. A larger login has an update of its own.
func encodeUpdates(changes iter.Seq[change], wantsAll bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		update := []byte{formats.Logins.Writes}
		if wantsAll {
			update = formats.AppendNumber(update, tagWantsAll, 1)
		}
		var login, field []byte
		for n := range changes {
			if n.added != nil {
				login = n.added.Append(login[:0])
				field = formats.AppendText(field[:0], tagAdded, login)
			} else {
				field = formats.AppendText(field[:0], tagRemoved, n.CacheKey[:])
			}
			if len(update) > 1 && len(update)+len(field) > maxUpdateBytes {
				if !yield(update) {
					return
				}
				update = append(make([]byte, 0, maxUpdateBytes), formats.Logins.Writes)
			}
			update = append(update, field...)
		}
		if len(update) > 1 {
			yield(update)
		}
	}
}

// Append appends the encoding of l to b; [ReadCachedLogin] decodes it.
func (l *CachedLogin) Append(b []byte) []byte {
	return l.appendResult(formats.AppendText(b, tagKey, l.Key[:]))
}

// appendResult appends the encoding of l to b, without the key.
func (l *CachedLogin) appendResult(b []byte) []byte {
	b = formats.AppendText(b, tagUser, l.User)
	for _, r := range l.Roles {
		b = formats.AppendText(b, tagRole, r)
	}
	if l.Claims != "" {
		b = formats.AppendText(b, tagClaims, l.Claims)
	}
	if l.Ends.IsZero() {
		return b
	}
	return formats.AppendNumber(b, tagEnds, uint64(l.Ends.Unix()))
}

// applyUpdate applies an update from another member. The caller holds mu.
func (c *Cache) applyUpdate(o *remote, b []byte) error {
	if len(b) == 0 {
		return fmt.Errorf("%s: nothing", formats.Logins.Name)
	}
	if err := formats.Logins.Known(b[0]); err != nil {
		return err
	}
	maxBytes := o.logins.bytes + c.freeBytes()
	o.received = true
	return formats.Each(b[1:], func(tag uint64, v []byte) error {
		switch tag {
		case tagWantsAll:
			o.synced = false
		case tagAdded:
			l, err := ReadCachedLogin(v)
			if err != nil {
				return err
			}
			stored := o.logins.put(l, maxBytes)
			if !stored {
				c.reportFull()
			}
		case tagRemoved:
			if len(v) == len(CacheKey{}) {
				o.logins.remove(CacheKey(v))
			}
		}
		return nil
	})
}

func (c *Cache) reportFull() {
	if c.logged.First("full", time.Now()) {
		c.log.Warn("cache of shared logins is full", "bytes", c.limit(),
			"remedy", "raise the memory limit, or more clients will hit the authentication server when a member fails")
	}
}

// ReadCachedLogin is the inverse of [CachedLogin.Append].
func ReadCachedLogin(b []byte) (*CachedLogin, error) {
	l := new(CachedLogin)
	err := formats.Each(b, func(tag uint64, v []byte) error {
		switch tag {
		case tagKey:
			if len(v) != len(l.Key) {
				return fmt.Errorf("key of %d bytes", len(v))
			}
			l.Key = CacheKey(v)
		case tagUser:
			l.User = string(v)
		case tagRole:
			l.Roles = append(l.Roles, string(v))
		case tagClaims:
			l.Claims = string(v)
		case tagEnds:
			n, err := formats.Number(v, math.MaxInt32<<8)
			l.Ends = time.Unix(int64(n), 0)
			return err
		}
		return nil
	})
	l.Roles = slices.Clip(l.Roles)
	return l, err
}
