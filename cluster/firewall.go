package cluster

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxStrangers = 16                     // the most connections from unlisted hosts that are checked for the cluster's label at once
	syncInterval = 100 * time.Millisecond // the minimum time between two push/pulls with one host
)

// A firewall sits between the sockets and the mux, and passes only traffic from and to hosts on the allow list.
//
// The source of a packet can be spoofed, unlike that of a stream, so only probes and their acks pass as packets. Any
// other message is gossip: it is dropped, and triggers a push/pull with the members on the sender's host.
type firewall struct {
	memberlist.Transport // the sockets
	allowed              *allowlist
	label                string
	onStranger           func(host netip.Addr) // called when an unlisted host has sent the cluster's label
	onGossip             func(host netip.Addr) // called when host has sent gossip; not again until syncAgain has returned false

	streams   chan net.Conn
	packets   chan *memberlist.Packet
	strangers chan struct{} // semaphore for maxStrangers
	ctx       context.Context
	cancel    context.CancelFunc
	wg        sync.WaitGroup

	mu      sync.Mutex
	syncing map[netip.Addr]bool // hosts with a push/pull in progress; true if more gossip has arrived since
}

// newFirewall wraps the sockets in a firewall.
func (c *Cluster) newFirewall(inner memberlist.Transport) *firewall {
	f := &firewall{
		Transport: inner, allowed: c.allowed, label: label(c.o.Name), syncing: make(map[netip.Addr]bool),
		onStranger: func(host netip.Addr) { c.reportExcluded(netip.AddrPortFrom(host, 0)) },
		streams:    make(chan net.Conn), packets: make(chan *memberlist.Packet), strangers: make(chan struct{}, maxStrangers),
	}
	f.onGossip = func(host netip.Addr) {
		c.box.put(func() { c.wg.Go(func() { c.syncHost(host, f.syncAgain) }) })
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.wg.Go(f.filterStreams)
	f.wg.Go(f.filterPackets)
	return f
}

// StreamCh returns the allowed incoming streams.
func (f *firewall) StreamCh() <-chan net.Conn { return f.streams }

// PacketCh returns the allowed incoming probes and acks.
func (f *firewall) PacketCh() <-chan *memberlist.Packet { return f.packets }

// DialTimeout opens a stream to a member on the list.
func (f *firewall) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if a, _ := netip.ParseAddrPort(addr); !f.allowed.allows(a) {
		return nil, errUnnamed
	}
	return f.Transport.DialTimeout(addr, timeout)
}

// WriteTo sends a packet to a host on the allow list. It drops packets for other hosts, because a spoofed probe could
// direct its ack at any of them.
func (f *firewall) WriteTo(b []byte, addr string) (time.Time, error) {
	if a, _ := netip.ParseAddrPort(addr); !f.allowed.allowsHost(a.Addr()) {
		return time.Now(), nil
	}
	return f.Transport.WriteTo(b, addr)
}

// Shutdown closes the sockets and the rejected streams that are still open.
func (f *firewall) Shutdown() error {
	f.cancel()
	err := f.Transport.Shutdown()
	f.wg.Wait()
	return err
}

func hostOf(a net.Addr) netip.Addr {
	h, _ := netip.ParseAddr(host(a))
	return h.Unmap().WithZone("")
}

func (f *firewall) filterStreams() {
	for {
		select {
		case <-f.ctx.Done():
			return
		case c := <-f.Transport.StreamCh():
			if _, isBarrier := c.(barrier); !isBarrier && !f.allowed.allowsHost(hostOf(c.RemoteAddr())) {
				f.reject(c)
				continue
			}
			select {
			case f.streams <- c:
			case <-f.ctx.Done():
				c.Close()
			}
		}
	}
}

// textUnlisted tells an unlisted member why it cannot join. Other releases look for these words.
const textUnlisted = "the member has no cluster key, and no <connect> there lists this host"

// unlistedReply returns textUnlisted as an error message of memberlist: a msgpack map with one string.
func unlistedReply() []byte {
	return append([]byte{kindError, 0x81, 0xa5, 'E', 'r', 'r', 'o', 'r', 0xda, 0, byte(len(textUnlisted))}, textUnlisted...)
}

// reject closes a stream from an unlisted host. If the stream starts with this cluster's label, it probably comes from a
// member that is missing from the list, which is reported and told so. Other streams get no reply.
func (f *firewall) reject(c net.Conn) {
	select {
	case f.strangers <- struct{}{}:
	default:
		c.Close()
		return
	}
	f.wg.Go(func() {
		defer func() { <-f.strangers }()
		defer c.Close()
		defer context.AfterFunc(f.ctx, func() { c.Close() })()
		c.SetDeadline(time.Now().Add(peekTimeout))
		head := make([]byte, 2+255)
		if _, err := io.ReadFull(c, head[:2]); err != nil || head[0] != kindLabel {
			return
		}
		head = head[:2+int(head[1])]
		if _, err := io.ReadFull(c, head[2:]); err != nil || string(head[2:]) != f.label {
			return
		}
		f.onStranger(hostOf(c.RemoteAddr()))
		if _, err := c.Write(unlistedReply()); err == nil {
			_, _ = io.CopyN(io.Discard, c, maxStreamBytes) // closing with unread data would reset the stream, and lose the reply
		}
	})
}

func (f *firewall) filterPackets() {
	for {
		select {
		case <-f.ctx.Done():
			return
		case p := <-f.Transport.PacketCh():
			from := hostOf(p.From)
			if !f.allowed.allowsHost(from) {
				continue
			}
			probes, gossip := f.splitProbes(p)
			for _, p := range probes {
				select {
				case f.packets <- p:
				case <-f.ctx.Done():
					return
				}
			}
			if gossip && f.startSync(from) {
				f.onGossip(from)
			}
		}
	}
}

// splitProbes returns each probe and ack in p as a packet of its own, and reports whether p also holds gossip.
func (f *firewall) splitProbes(p *memberlist.Packet) (probes []*memberlist.Packet, gossip bool) {
	label, rest := cutLabel(p.Buf)
	if len(label) < 2 || string(label[2:]) != f.label {
		return nil, false
	}
	eachMessage(rest, func(m []byte) {
		switch m[0] {
		case kindPing, kindIndirect, kindAck, kindNack:
			probes = append(probes, &memberlist.Packet{Buf: slices.Concat(label, m), From: p.From, Timestamp: p.Timestamp})
		default:
			gossip = true
		}
	})
	return probes, gossip
}

// startSync reports whether the caller must start a state exchange (push/pull) with host. If an exchange is already in
// progress, startSync marks it to be repeated and returns false.
func (f *firewall) startSync(host netip.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, syncing := f.syncing[host]
	f.syncing[host] = syncing
	return !syncing
}

// syncAgain reports whether host has sent gossip since the last push/pull, and ends the sync if not.
func (f *firewall) syncAgain(host netip.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	more := f.syncing[host]
	f.syncing[host] = false
	if !more {
		delete(f.syncing, host)
	}
	return more
}

// syncHost runs a push/pull with each member on host, and repeats that while more returns true.
func (c *Cluster) syncHost(host netip.Addr, more func(netip.Addr) bool) {
	for again := true; again; again = more(host) {
		for _, m := range c.Members() {
			if !m.Self && m.Addr.Addr() == host && !c.leaving.Load() {
				c.log.Debug("member asked for news", "member", m.ID, "err", c.pushPull(m.Addr))
			}
		}
		select {
		case <-c.done:
			return
		case <-time.After(syncInterval):
		}
	}
}
