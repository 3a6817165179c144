package traffic

import (
	"net/http"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
)

// ByService is what has gone through each service. Its failures have no causes yet.
func (t *Traffic) ByService() map[*conf.Service]*api.Service {
	all := make(map[*conf.Service]*api.Service)
	for _, c := range t.counts() {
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
		for status, n := range c.AllStatuses {
			if status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout {
				s.AddFailure(status, "", "", n)
			}
		}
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
