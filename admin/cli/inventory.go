package cli

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/admin/api"
)

// An inventory is what a member has before it goes on as another program.
type inventory struct {
	members  []api.Member // to which it has a connection
	services map[string]conversations
	open     int // conversations
	last     int // the id of the latest
}

// conversations are those of a service.
type conversations struct{ open, ended uint64 }

// inventory takes the counts first: a conversation that ends meanwhile is in them later.
func (t *talk) inventory() (i inventory, err error) {
	if i.services, err = t.conversations(); err != nil {
		return i, err
	}
	p, err := t.latest("id>0")
	if err != nil {
		return i, err
	}
	if i.open = p.Matched; len(p.Items) > 0 {
		i.last = int(p.Items[0].ID)
	}
	c, err := get[api.Cluster](t.gateway, "cluster", nil)
	for _, m := range c.Members {
		if !m.Self && m.Alive() && m.Linked {
			i.members = append(i.members, m)
		}
	}
	return i, err
}

// latest asks for the latest conversation of those that a filter matches, and for their number. Requests are
// none: they are over in a moment.
func (t *talk) latest(filter string) (api.SessionPage, error) {
	return get[api.SessionPage](t.gateway, "sessions", url.Values{"member": {"self"}, "filter": {"transport!=http", filter}, "sort": {"-id"}, "limit": {"1"}})
}

func (t *talk) conversations() (map[string]conversations, error) {
	l, err := get[api.List[api.Service]](t.gateway, "services", url.Values{"member": {"self"}})
	all := make(map[string]conversations)
	for _, s := range l.Items {
		open := s.Sessions.Total() - s.Sessions.HTTP
		all[s.Name] = conversations{open, s.Opened.Total() - s.Opened.HTTP - open}
	}
	return all, err
}

// complete says whether the conversations of before are there after a reload, or ended.
func (t *talk) complete(before *inventory, v api.Reload) error {
	for look := 1; ; look++ {
		lost, err := t.lost(before, v)
		switch {
		case err == nil && lost <= 0:
			return nil
		case err == nil:
			err = fmt.Errorf("%s of %d missing", count(lost, "conversation"), before.open)
		}
		if look == mostFaults { // a loop that was late is missing in the counts
			return err
		}
		time.Sleep(watchPause)
	}
}

// lost counts the conversations of before that are neither there nor ended: not by their clients, and not by
// the reload. It may be too low, as later ones end too.
func (t *talk) lost(before *inventory, v api.Reload) (int, error) {
	p, err := t.latest(fmt.Sprintf("id<=%d", before.last))
	if err != nil {
		return 0, err
	}
	now, err := t.conversations()
	lost := before.open - p.Matched
	for why, closed := range v.Closed {
		if why != api.NotTakenOver {
			lost -= closed
		}
	}
	for name, was := range before.services {
		if is, there := now[name]; !there {
			lost -= int(was.open) // the configuration has no such service any more
		} else if is.ended > was.ended {
			lost -= int(is.ended - was.ended)
		}
	}
	return max(lost, v.Closed[api.NotTakenOver]), err // which the member counts as ended
}

// away are those of the members to which there is no connection now although they live: they take
// connections. One that has left or is paused has its own reasons.
func (t *talk) away(members []api.Member) (names []string) {
	c, err := get[api.Cluster](t.gateway, "cluster", nil)
	for _, m := range members {
		there := func(now api.Member) bool {
			return now.ID == m.ID && (now.Linked && now.Alive() || now.State == api.Left || now.Paused)
		}
		if err == nil && !slices.ContainsFunc(c.Members, there) && listens(m.ID) {
			names = append(names, m.Title())
		}
	}
	return names
}

// listens tells whether somebody takes connections at the address of a member.
func listens(member string) bool {
	c, err := net.DialTimeout("tcp", strings.TrimPrefix(member, "tcp://"), time.Second)
	if err == nil {
		c.Close()
	}
	return err == nil
}
