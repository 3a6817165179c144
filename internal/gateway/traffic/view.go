package traffic

import (
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
)

// Sum fills in what has gone through all services.
func (t *Traffic) Sum(f *api.Figures) {
	list, handshakes := t.counts()
	for _, c := range list {
		if c.dialed {
			continue
		}
		for _, s := range c.Statuses {
			f.RequestsTotal += s.Count
		}
		f.OpenedTotal += c.Opened
		f.ClosedTotal += c.Opened - c.Open()
		f.BytesInTotal += c.In.Bytes
		f.BytesOutTotal += c.Out.Bytes
		f.MessagesIn += c.In.Count()
		f.MessagesOut += c.Out.Count()
	}
	f.HandshakeP99 = handshakes.Quantile(.99).Seconds()
}

// ByService is what has gone through each service.
func (t *Traffic) ByService() map[*conf.Service]*api.Service {
	all := make(map[*conf.Service]*api.Service)
	list, _ := t.counts()
	for _, c := range list {
		if c.dialed || c.service == nil {
			continue
		}
		s := all[c.service]
		if s == nil {
			s = new(api.Service)
			all[c.service] = s
		}
		addKind(&s.Sessions, c.carrier, c.Open())
		addKind(&s.Opened, c.carrier, c.Opened)
		s.BytesIn += c.In.Bytes
		s.BytesOut += c.Out.Bytes
		s.MessagesIn += c.In.Count()
		s.MessagesOut += c.Out.Count()
		s.Errors += c.Closed[session.ByFault]
		if c.LastFaultAt.After(s.LastErrorAt) {
			s.LastError, s.LastErrorAt = c.LastFault.Error(), c.LastFaultAt
		}
	}
	return all
}

func addKind(k *api.Kinds, by session.Carrier, n uint64) {
	switch by {
	case session.WebSockets, session.Relays:
		k.WebSocket += n
	case session.Emulations:
		k.Emulated += n
	case session.EventStream:
		k.Events += n
	case session.Requests:
		k.HTTP += n
	case session.Raw, session.Datagrams:
		k.Raw += n
	}
}
