package datagrams

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// A KeptSocket is that of a udp accept on its way into the new process. The kernel
// keeps what arrives meanwhile.
type KeptSocket struct {
	Addr       netip.AddrPort
	Interface  string
	FD         int
	Membership udp.KeptMembership

	Draining, Full, Accepted, BytesIn, BytesOut, Dropped uint64
}

// A KeptClient is a [Client] in the same way.
type KeptClient struct {
	Accept netip.AddrPort
	Client netip.AddrPort
	Local  netip.Addr // that the client sends to; zero if unknown
	Silent time.Duration
	Paused bool
	Held   []keptDatagram
}

type keptDatagram struct{ Data []byte }

// Keep describes the socket; ok is false when it is closed.
func (d *Socket) Keep() (s KeptSocket, ok bool) {
	c := d.Counts
	s = KeptSocket{
		d.Accept, d.Interface, d.Conn.FD(), d.Conn.Snapshot(),
		c.Draining.Load(), c.Full.Load(), c.accepted.Load(), c.bytesIn.Load(), c.bytesOut.Load(), c.dropped.Load(),
	}
	return s, s.FD >= 0
}

// Inherit goes on with a socket, of which nothing is read yet.
func Inherit(o Options, s *KeptSocket) (*Socket, error) {
	conn, err := udp.Inherit(s.FD)
	if err != nil {
		return nil, err
	}
	conn.Restore(s.Membership, o.Accept.Addr(), o.Interface)
	c := o.Counts
	c.Draining.Add(s.Draining)
	c.Full.Add(s.Full)
	c.accepted.Add(s.Accepted)
	c.bytesIn.Add(s.BytesIn)
	c.bytesOut.Add(s.BytesOut)
	c.dropped.Add(s.Dropped)
	return newSocket(o, conn)
}

// Keep describes the client.
func (c *Client) Keep() *KeptClient {
	k := &KeptClient{Accept: c.d.Accept, Client: c.addr, Local: c.flow().Local, Silent: c.w.Loop.RunTime().Sub(c.last), Paused: c.paused}
	for _, data := range c.held {
		k.Held = append(k.Held, keptDatagram{data})
	}
	return k
}

// Resume goes on with a client on the loop of w.
func (d *Socket) Resume(k *KeptClient, w *session.Worker, open func(session.Transport) session.Handler) {
	c := &Client{d: d, addr: k.Client, w: w, last: w.Loop.RunTime().Add(-k.Silent), paused: k.Paused}
	c.setLocal(k.Local)
	for _, h := range k.Held {
		c.hold(h.Data)
	}
	d.add(c)
	c.handler = open(c)
	if !c.paused {
		c.Resume() // the old process may not have delivered all held datagrams yet
	}
	w.Loop.After(max(d.Idle-k.Silent, 1), c.expire)
}
