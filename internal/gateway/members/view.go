package members

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/balance"
)

var states = map[balance.State]api.State{
	balance.Starting: api.Starting, balance.Up: api.Up, balance.Draining: api.Draining,
	balance.Leaving: api.Stopping, balance.Full: api.Full,
}

// Cluster implements [admin.Members].
func (m *Members) Cluster() string {
	if m.Joined == nil {
		return ""
	}
	return m.Config.Cluster.Name
}

// Now is what this member tells others of itself.
func (a *Advert) Now() api.State {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last != nil {
		return states[a.last.State]
	}
	return api.Starting
}

// Told gives the name by which this member is known, and since when its state is as it is.
func (a *Advert) Told() (name string, since time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last == nil {
		return a.member, since
	}
	return a.last.Name, a.since
}

// Others implements [admin.Members].
func (m *Members) Others() []api.Member {
	if m.Joined == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []api.Member
	for _, o := range m.Joined.Others() {
		k := m.others[o.ID]
		if k == nil {
			k = &other{name: o.ID}
		}
		about := api.Member{
			ID: o.ID, Name: k.name, Instance: o.InstanceKey(), State: api.Failed, Since: o.Since, Linked: o.Linked,
			Version: o.Product, Started: o.Started, RTT: o.RTT.Seconds(), Skew: o.Skew.Seconds(), Paused: o.Paused,
		}
		if k.advert != nil {
			about.Management = k.advert.Management
		}
		switch {
		case o.Online:
			about.State = api.Starting
			if k.instance == o.Instance {
				about.State, about.Since = states[k.state], k.since
			}
			if k.unlinked {
				about.Silent = "the connection to it was lost; clients are sent to other members"
			}
			if k.advert != nil {
				about.Sessions = int(k.advert.Conns)
			}
		case o.Left:
			about.State = api.Left
		}
		list = append(list, about)
	}
	return list
}

// Dial implements [admin.Members].
func (m *Members) Dial(ctx context.Context, id string) (net.Conn, error) {
	if m.Joined == nil {
		return nil, errors.New("this gateway is not in a cluster")
	}
	return m.Joined.Dial(ctx, id)
}
