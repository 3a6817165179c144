package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/portowner"
)

// A socket is an address the members are going to open.
type socket struct {
	network string // tcp or udp
	addr    netip.AddrPort
	host    string // as a person knows it
}

func (s socket) String() string {
	return fmt.Sprintf("%s port %d on %s", s.network, s.addr.Port(), s.host)
}

// maxShift is how far the ports move up before the demo gives up.
const maxShift = 20

// freePlaces finds places whose ports are all free: the usual ones, or the next
// ones up. taken says who has a usual port when they have moved, else it is nil.
func freePlaces(ctx context.Context) (list []*place, taken *takenError, err error) {
	layout := placesAt
	if !hasMemberAddresses(ctx) {
		layout = placesOnOneAddress
	}
	for shift := range uint16(maxShift) {
		list = layout(shift)
		if err = checkPorts(ctx, list); err == nil {
			return list, taken, nil
		}
		var t *takenError
		if !errors.As(err, &t) {
			break
		}
		taken = cmp.Or(taken, t)
	}
	return nil, nil, err
}

// hasMemberAddresses reports whether loopback has an address for each member. Linux has all of 127.0.0.0/8.
func hasMemberAddresses(ctx context.Context) bool {
	for _, p := range placesAt(0) {
		if errors.Is(tryBind(ctx, socket{network: "tcp", addr: netip.AddrPortFrom(p.Host, 0)}), syscall.EADDRNOTAVAIL) {
			return false
		}
	}
	return true
}

// A takenError says who has an address that the demo needs.
type takenError struct {
	socket
	who string
}

func (e *takenError) Error() string { return fmt.Sprintf("%s is taken by %s", e.socket, e.who) }

func (e *takenError) Is(target error) bool { return target == ErrPort }

// sockets lists what the members open, the public address first.
func sockets(ctx context.Context, places []*place) ([]socket, error) {
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", publicHost)
	if err != nil {
		return nil, fmt.Errorf("%s has no address: %w; add the line '127.0.0.1 localhost' to /etc/hosts", publicHost, err)
	}
	var list []socket
	for _, ip := range ips {
		list = append(list, socket{"tcp", netip.AddrPortFrom(ip.Unmap(), places[0].Public), publicHost})
	}
	back := places[0].backEnd()
	list = append(list, socket{"tcp", back, back.Addr().String()})
	for _, p := range places {
		gossip := netip.AddrPortFrom(p.Host, p.Gossip)
		list = append(list,
			socket{"tcp", p.address(), p.Host.String()},
			socket{"tcp", gossip, p.Host.String()},
			socket{"udp", gossip, p.Host.String()})
	}
	return list, nil
}

// checkPorts opens and closes every socket the members need. The error names
// each that is not free, who has it when that can be seen, and what to do.
func checkPorts(ctx context.Context, places []*place) error {
	list, err := sockets(ctx, places)
	if err != nil {
		return err
	}
	var errs []error
	for _, s := range list {
		if err := tryBind(ctx, s); err != nil {
			errs = append(errs, explain(s, err))
		}
	}
	return errors.Join(errs...)
}

func tryBind(ctx context.Context, s socket) error {
	var lc net.ListenConfig
	if s.network == "udp" {
		c, err := lc.ListenPacket(ctx, s.network, s.addr.String())
		if err == nil {
			err = c.Close()
		}
		return err
	}
	l, err := lc.Listen(ctx, s.network, s.addr.String())
	if err == nil {
		err = l.Close()
	}
	return err
}

func explain(s socket, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		who := fmt.Sprintf("another process; find it with: ss -lnp 'sport = :%d'", s.addr.Port())
		if p, ok := portowner.Of(s.network, s.addr); ok {
			who = p.String()
		}
		return &takenError{s, who}
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w: this machine has no address %s; is its loopback interface up?", ErrPort, s.addr.Addr())
	}
	return fmt.Errorf("%w: %s: %w", ErrPort, s, err)
}
