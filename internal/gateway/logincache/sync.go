package logincache

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/reload/formats"
)

// An update is a format number followed by fields (see package formats).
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
)

const (
	syncInterval = 500 * time.Millisecond
	maxBatch     = 4096 // logins in one update
	maxParallel  = 8    // members that are sent to concurrently
)

// Cluster is the part of a cluster that Run uses.
type Cluster interface {
	Members() []cluster.Member
	Tell(member string, b []byte) error
}

// Run sends added and removed logins to the other members until ctx ends.
func (c *Clients) Run(ctx context.Context, all Cluster) {
	t := time.NewTicker(syncInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			c.sendUpdates(all)
		}
	}
}

func (c *Clients) sendUpdates(all Cluster) {
	var senders errgroup.Group
	senders.SetLimit(maxParallel)
	for to, updates := range c.pendingUpdates(all.Members()) {
		senders.Go(func() error {
			for _, w := range updates {
				if err := all.Tell(to, w); err != nil {
					c.mu.Lock()
					if o := c.remotes[to]; o != nil {
						o.synced = false // resend everything
					}
					c.mu.Unlock()
					break
				}
			}
			return nil
		})
	}
	_ = senders.Wait()
}

// pendingUpdates returns the updates to send, by member id.
func (c *Clients) pendingUpdates(members []cluster.Member) map[string][][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	var synced, unsynced []string // member ids
	wantsAll := false             // this member needs all logins of some unsynced member
	for _, m := range members {
		if m.Self || m.Writes == "" { // release eb2d651 does not understand updates
			continue
		}
		o := c.remotes[m.ID]
		if o == nil {
			o = new(remote)
			c.remotes[m.ID] = o
		}
		if o.synced {
			synced = append(synced, m.ID)
			continue
		}
		unsynced, o.synced, wantsAll = append(unsynced, m.ID), true, wantsAll || !o.received
	}
	changes, all := c.local.take(unsynced != nil)
	updates := make(map[string][][]byte)
	if len(changes) > 0 {
		encoded := encodeUpdates(changes, false)
		for _, id := range synced {
			updates[id] = encoded
		}
	}
	if unsynced != nil {
		encoded := encodeUpdates(all, wantsAll)
		for _, id := range unsynced {
			updates[id] = encoded
		}
	}
	return updates
}

// encodeUpdates encodes changes, in batches of maxBatch.
func encodeUpdates(list []change, wantsAll bool) (updates [][]byte) {
	w := []byte{formats.Logins.Writes}
	if wantsAll {
		w = formats.AppendNumber(w, tagWantsAll, 1)
	}
	for i, n := range list {
		if n.added != nil {
			w = formats.AppendText(w, tagAdded, n.added.Append(nil))
		} else {
			w = formats.AppendText(w, tagRemoved, n.Key[:])
		}
		if (i+1)%maxBatch == 0 {
			updates, w = append(updates, w), []byte{formats.Logins.Writes}
		}
	}
	if len(w) > 1 {
		updates = append(updates, w)
	}
	return updates
}

// Append appends l to b, for [ReadLogin].
func (l *Login) Append(b []byte) []byte {
	b = formats.AppendText(formats.AppendText(b, tagKey, l.Key[:]), tagUser, l.User)
	for _, r := range l.Roles {
		b = formats.AppendText(b, tagRole, r)
	}
	if l.Ends.IsZero() {
		return b
	}
	return formats.AppendNumber(b, tagEnds, uint64(l.Ends.Unix()))
}

// applyUpdate applies an update from another member. The caller holds mu.
func (c *Clients) applyUpdate(o *remote, b []byte) error {
	if len(b) == 0 {
		return fmt.Errorf("%s: nothing", formats.Logins.Name)
	}
	if err := formats.Logins.Known(b[0]); err != nil {
		return err
	}
	if o.shared || o.logins == nil { // copy on write
		o.logins, o.shared = maps.Clone(o.logins), false
	}
	if o.logins == nil {
		o.logins = make(map[Key]*Login)
	}
	o.received = true
	return formats.Each(b[1:], func(tag uint64, v []byte) error {
		switch tag {
		case tagWantsAll:
			o.synced = false
		case tagAdded:
			l, err := ReadLogin(v)
			if err != nil {
				return err
			}
			if len(o.logins) < maxLogins || o.logins[l.Key] != nil {
				o.logins[l.Key] = l
			}
		case tagRemoved:
			if len(v) == len(Key{}) {
				delete(o.logins, Key(v))
			}
		}
		return nil
	})
}

// ReadLogin is the inverse of [Login.Append].
func ReadLogin(b []byte) (*Login, error) {
	l := new(Login)
	err := formats.Each(b, func(tag uint64, v []byte) error {
		switch tag {
		case tagKey:
			if len(v) != len(l.Key) {
				return fmt.Errorf("key of %d bytes", len(v))
			}
			l.Key = Key(v)
		case tagUser:
			l.User = string(v)
		case tagRole:
			l.Roles = append(l.Roles, string(v))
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
