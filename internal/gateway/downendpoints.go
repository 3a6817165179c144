package gateway

import (
	"slices"

	"github.com/kzfast/kzfast/internal/upstream"
)

// downEndpoints lists the endpoints of an http.proxy that are down, so that a reload sends them no requests before they
// have recovered. A proxy saves its own, with the state of its loops.
type downEndpoints struct {
	Service string
	Pool    upstream.Snapshot
}

func (l *services) snapshotHealth() (list []downEndpoints) {
	for _, s := range l.list {
		if s.conf.HTTPProxy == nil {
			continue
		}
		if snapshot, _ := s.pool().Snapshot(); len(snapshot.Places) > 0 {
			list = append(list, downEndpoints{s.conf.Name, *snapshot})
		}
	}
	return list
}

func (l *services) restoreHealth(list []downEndpoints) {
	for _, d := range list {
		i := slices.IndexFunc(l.list, func(s *service) bool { return s.conf.Name == d.Service })
		if i >= 0 && l.list[i].pool() != nil {
			l.list[i].pool().Restore(&d.Pool)
		}
	}
}
