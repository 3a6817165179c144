package cli

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// An inventory is a member's state before a binary upgrade, for checking afterwards that nothing was lost.
type inventory struct {
	members  []api.Member // the other members to which this member has a link
	services map[string]sessionCounts
	open     int // number of open sessions
	last     int // ID of the newest session
}

// sessionCounts counts the open and ended sessions of one service.
type sessionCounts struct{ open, ended uint64 }

// inventory fetches the member's inventory. It reads the counters first, so that a session that ends meanwhile is later
// counted as ended and not as lost.
func (t *talk) inventory() (i inventory, err error) {
	i.services, err = t.sessionCounts()
	if err != nil {
		return i, err
	}
	p, err := t.latest("id>0")
	if err != nil {
		return i, err
	}
	i.open = p.Matched
	if len(p.Items) > 0 {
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

// latest fetches the newest session that matches filter, and the match count. Short-lived HTTP requests are excluded.
func (t *talk) latest(filter string) (api.SessionPage, error) {
	return get[api.SessionPage](t.gateway, "sessions", url.Values{"member": {"self"}, "filter": {"transport!=http", filter}, "sort": {"-id"}, "limit": {"1"}})
}

func (t *talk) sessionCounts() (map[string]sessionCounts, error) {
	l, err := get[api.List[api.Service]](t.gateway, "services", url.Values{"member": {"self"}})
	all := make(map[string]sessionCounts)
	for _, s := range l.Items {
		open := s.Sessions.Total() - s.Sessions.HTTP
		all[s.Name] = sessionCounts{open, s.Opened.Total() - s.Opened.HTTP - open}
	}
	return all, err
}

// checkNoneLost checks that every session in before survived the reload or ended normally.
func (t *talk) checkNoneLost(before *inventory, v api.Reload) error {
	for attempt := 1; ; attempt++ {
		lost, err := t.lost(before, v)
		switch {
		case err == nil && lost <= 0:
			return nil
		case err == nil:
			err = fmt.Errorf("%s of %d missing", count(lost, "session"), before.open)
		}
		if attempt == mostFaults { // the check is retried because the counts omit any event loop that responds too slowly
			return err
		}
		time.Sleep(watchPause)
	}
}

// lost counts the sessions in before that are gone although neither their clients nor the reload closed them. It is a
// lower bound, because newer sessions also end.
func (t *talk) lost(before *inventory, v api.Reload) (int, error) {
	p, err := t.latest(fmt.Sprintf("id<=%d", before.last))
	if err != nil {
		return 0, err
	}
	now, err := t.sessionCounts()
	lost := before.open - p.Matched
	for reason, closed := range v.Closed {
		if reason != api.NotTakenOver {
			lost -= closed
		}
	}
	for name, was := range before.services {
		if is, present := now[name]; !present {
			lost -= int(was.open) // the service was removed from the configuration
		} else if is.ended > was.ended {
			lost -= int(is.ended - was.ended)
		}
	}
	return max(lost, v.Closed[api.NotTakenOver]), err // sessions that were not taken over count as ended above, so include them here
}

// unlinkedMembers returns the members that accept connections but have no link to this one, except those that left or
// are paused.
func (t *talk) unlinkedMembers(members []api.Member) (names []string) {
	c, err := get[api.Cluster](t.gateway, "cluster", nil)
	for _, m := range members {
		present := func(now api.Member) bool {
			return now.ID == m.ID && (now.Linked && now.Alive() || now.State == api.Left || now.Paused)
		}
		if err == nil && !slices.ContainsFunc(c.Members, present) && isListening(m.ID) {
			names = append(names, m.Title())
		}
	}
	return names
}

// isListening reports whether a member's address accepts connections.
func isListening(member string) bool {
	c, err := net.DialTimeout("tcp", strings.TrimPrefix(member, "tcp://"), time.Second)
	if err == nil {
		c.Close()
	}
	return err == nil
}
