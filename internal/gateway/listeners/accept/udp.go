package accept

import (
	"cmp"

	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// listenDatagrams opens the socket of a udp accept, unless a reload has left it open, and starts to read it.
func (ls *Listeners) listenDatagrams(k *socket) (d *datagrams.Socket, err error) {
	if d = k.inherited; d == nil {
		if d, err = datagrams.Listen(ls.datagramOptions(k)); err != nil {
			return nil, err
		}
	}
	k.inherited = nil
	d.Start()
	return d, nil
}

func (ls *Listeners) datagramOptions(k *socket) datagrams.Options {
	return datagrams.Options{
		Log: ls.Log, Engine: ls.Engine, Route: k.raw, Accept: k.addr, Interface: k.owner.AcceptOptions.UDPInterface,
		Idle: cmp.Or(k.owner.AcceptOptions.InactivityTimeout, ls.Config.Gateway.DatagramIdle), Counts: &k.counts.Counts, Workers: ls.Workers,
	}
}

// Rejoin renews the memberships of multicast groups that have ended with their interface.
func (ls Network) Rejoin(host *udp.Host) (err error) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	for _, k := range ls.sockets {
		if d := k.datagrams; d != nil && !ls.closed && !k.shut {
			err = cmp.Or(err, d.Conn.Rejoin(host, k.addr.Addr(), d.Interface))
		}
	}
	return err
}
