//go:build linux

package illness

// A Regular is a plain client that returns with its cookie.
type Regular struct {
	*Client
	Home      int  // the member that has served it first
	hasFailed bool // one of its attempts has failed
	hasMoved  bool // another member has served it

	isUprooted bool // it has moved before any failure of its own
}

// Regulars are clients with affinity.
type Regulars []*Regular

// NewRegulars returns count clients of both kinds that the given member has just served.
func (c *Cluster) NewRegulars(member, count int) (rs Regulars) {
	c.t.Helper()
	kinds := []Kind{Ordinary, Follower}
	c.Pin(member, func() {
		for i := range count {
			client := c.NewClient(kinds[i%len(kinds)])
			if v := client.Visit(c.entrance(i)); v.Err != nil || v.ServedBy != member || client.Cookie == "" {
				c.t.Fatalf("the first visit is %+v with the cookie %q, want a cookie of member %d", v, client.Cookie, member)
			}
			rs = append(rs, &Regular{Client: client, Home: member})
		}
	})
	return rs
}

// Return has each client make one attempt. The clients take the entrances in turn.
func (rs Regulars) Return() (visits Visits) {
	for i, r := range rs {
		v := r.Visit(r.site.entrance(i))
		if v.Err != nil {
			r.hasFailed = true
		} else if v.ServedBy != r.Home {
			r.hasMoved, r.isUprooted = true, r.isUprooted || !r.hasFailed
		}
		visits = append(visits, v)
	}
	return visits
}

// Moved returns the clients that have lost their affinity.
func (rs Regulars) Moved() Share { return ShareOf(rs, func(r *Regular) bool { return r.hasMoved }) }

// MovedWithoutFailure returns the clients that have lost their affinity before any failure of their own.
func (rs Regulars) MovedWithoutFailure() Share {
	return ShareOf(rs, func(r *Regular) bool { return r.isUprooted })
}
