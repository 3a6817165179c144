package access

import (
	"net/netip"
	"sync"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// A quota limits how many connections or logins there are at a time, in all and of one client.
type quota struct {
	most, mostOfClient int

	mu  sync.Mutex
	of  map[netip.Addr]int
	all int
}

func newQuota(most, mostOfClient int) *quota {
	return &quota{most: most, mostOfClient: mostOfClient, of: make(map[netip.Addr]int)}
}

// take reports whether there may be one more of a client, which ends with a call of leave.
func (c *quota) take(client netip.Addr) (leave func(), ok bool) {
	client = clientlimit.Subscriber(client)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all >= c.most || c.of[client] >= c.mostOfClient {
		return nil, false
	}
	c.all++
	c.of[client]++
	return sync.OnceFunc(func() { c.left(client) }), true
}

func (c *quota) left(client netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all--
	if c.of[client]--; c.of[client] == 0 {
		delete(c.of, client)
	}
}
