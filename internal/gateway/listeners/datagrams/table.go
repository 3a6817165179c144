package datagrams

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/util/udp"
)

// A clientTable holds the clients of a socket. A remote address that sends to several addresses of this host is a
// separate client at each, so that every reply has the right source address. The zero value is empty.
type clientTable struct {
	byRemote map[netip.AddrPort][]*Client
	count    int
}

// match returns the client that a datagram belongs to, or nil. A datagram without a local address, such as a broadcast,
// belongs to the oldest client of its sender. A client without a local address, such as one restored from an earlier
// release, adopts that of the datagram.
func (t *clientTable) match(f udp.Flow) *Client {
	for _, c := range t.byRemote[f.Remote] {
		switch local := c.flow().Local; {
		case local == f.Local, !f.Local.IsValid():
			return c
		case !local.IsValid():
			c.setLocal(f.Local)
			return c
		}
	}
	return nil
}

func (t *clientTable) add(c *Client) {
	if t.byRemote == nil {
		t.byRemote = make(map[netip.AddrPort][]*Client)
	}
	t.byRemote[c.addr] = append(t.byRemote[c.addr], c)
	t.count++
}

// remove removes c, which must be in the table.
func (t *clientTable) remove(c *Client) {
	rest := slices.DeleteFunc(t.byRemote[c.addr], func(other *Client) bool { return other == c })
	if len(rest) == 0 {
		delete(t.byRemote, c.addr)
	} else {
		t.byRemote[c.addr] = rest
	}
	t.count--
}
