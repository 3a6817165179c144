//go:build linux

package world

import (
	"net"
	"net/netip"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var nameServer = netip.AddrFrom4([4]byte{10, 255, 0, 53})

const recordTTL = 30 // seconds

// SetName makes a DNS name resolve to the hosts, or to nothing without any. A name that begins with "*." is a wildcard.
func (w *World) SetName(name string, hosts ...*Host) {
	delete(w.names, name)
	for _, h := range hosts {
		w.names[name] = append(w.names[name], h.Addr)
	}
}

func (w *World) resolve(name string) []netip.Addr {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	addrs := w.names[name]
	for hasParent := true; addrs == nil && hasParent; {
		_, name, hasParent = strings.Cut(name, ".")
		addrs = w.names["*."+name]
	}
	return addrs
}

func (w *World) serveDNS() {
	w.network.NewHost("dns", nameServer).Start("dns", nil).Do(func() {
		c := testkit.Must(net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(nameServer, 53))))
		go func() {
			for buf := make([]byte, 1500); ; {
				n, from, _ := c.ReadFromUDPAddrPort(buf)
				var query dnsmessage.Message
				if query.Unpack(buf[:n]) == nil && len(query.Questions) == 1 {
					_, _ = c.WriteToUDPAddrPort(testkit.Must(w.answer(&query).Pack()), from) // the client retries
				}
			}
		}()
	})
}

func (w *World) answer(query *dnsmessage.Message) *dnsmessage.Message {
	q := query.Questions[0]
	response := &dnsmessage.Message{
		Header:    dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true},
		Questions: query.Questions,
	}
	addrs := w.resolve(q.Name.String())
	if addrs == nil {
		response.RCode = dnsmessage.RCodeNameError
	}
	if q.Type != dnsmessage.TypeA {
		return response
	}
	for _, a := range addrs {
		response.Answers = append(response.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: recordTTL}, Body: &dnsmessage.AResource{A: a.As4()},
		})
	}
	return response
}
