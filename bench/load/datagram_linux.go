package load

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// datagramClients each have a UDP socket, and one datagram in flight. None is sent again, so a lost one fails the run.
type datagramClients struct{ closedLoop }

func (g *generator) datagrams() error {
	d := &datagramClients{closedLoop{g: g, what: "datagrams"}}
	d.send = func(c *conn) {
		g.scratch = g.pat.appendPlain(g.scratch[:0], c.v.id, c.v.seq)
		g.put(c, g.scratch)
	}
	for range g.o.Conns {
		c := g.add(d)
		if err := d.connect(c); err != nil {
			return fmt.Errorf("UDP socket: %w", err)
		}
		d.conns = append(d.conns, c)
	}
	return d.run()
}

func (d *datagramClients) connect(c *conn) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	c.fd, c.to = fd, d.g.to.door(c.at)
	if err := unix.Connect(fd, &unix.SockaddrInet4{Port: int(c.to.Port()), Addr: c.to.Addr().As4()}); err != nil {
		return err
	}
	return d.g.ep.set(unix.EPOLL_CTL_ADD, fd, c.at, unix.EPOLLIN)
}

func (d *datagramClients) data(c *conn, p []byte) error {
	if len(p) != d.g.o.Size {
		return fmt.Errorf("client %d: a datagram of %d bytes came back with %d", c.at, d.g.o.Size, len(p))
	}
	if err := d.g.pat.check(p, c.v.id, c.v.seq, 0); err != nil {
		return err
	}
	c.v.seq++
	d.answered(c)
	return nil
}

func (d *datagramClients) gone(c *conn, err error) error { return lost(c, err) }
