package admin

import (
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/alarms"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// A Kept is what a [Server] hands to its successor in a reload, besides the journal, so that operators notice
// nothing. Types with Kept in their name may get more fields; none changes its
// meaning. Each subject fills in its own.
type Kept struct {
	History     record.KeptHistory
	News        record.KeptNews
	Alarms      []alarms.KeptAlarm
	Plenty      map[string]time.Time
	Neighbours  []KeptNeighbour
	Series      []metrics.KeptSeries
	Secret      []byte // this and what follows: see [access.Kept]
	Ended       map[string]time.Time
	EndedSince  time.Time
	Invitations access.KeptInvitations
}

// Keep describes s, which goes on as it is.
func (s *Server) Keep() *Kept {
	s.audit.TellRest(time.Now().Add(time.Second)) // nobody else would
	let, raised := s.Control.Keep(), s.alarms.Keep()
	return &Kept{
		History: s.history.Keep(), News: s.news.Keep(), Alarms: raised.Alarms, Plenty: raised.Plenty, Neighbours: s.others.keep(),
		Series: s.scrape.Snapshot(),
		Secret: let.Secret, Ended: let.Ended, EndedSince: let.EndedSince, Invitations: let.Invitations,
	}
}

func (k *Kept) access() access.Kept {
	return access.Kept{Secret: k.Secret, Ended: k.Ended, EndedSince: k.EndedSince, Invitations: k.Invitations}
}
