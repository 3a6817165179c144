package snmp

import (
	"fmt"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// gateway is E.2: this member and the cluster as it sees it.
func (a *agent) gateway() (l objects) {
	m := a.o.Members.Self()
	f, id := a.figures(&m), "0@localhost"
	if p := m.Process; p != nil {
		id = fmt.Sprintf("%d@%s", p.PID, p.Host)
	}
	c := a.cluster()
	single := c.name == ""
	l.row([]int{2, 1}, []int{1}, 1,
		1, id, uint64(f.Sessions), f.BytesInTotal, f.BytesOutTotal, uint64(max(0, a.now.Sub(m.Started).Milliseconds())), millis(m.Started),
		a.instance(&m), a.summary(), asJSON(c.offers), unless(single, asJSON(c.balancers)), unless(single, asJSON(c.management)), "")
	l.add(`["totalCurrentSessions","totalBytesReceived","totalBytesSent","totalExceptions","latestUpdateableGatewayVersion"]`, 2, 2, 0)
	return l
}

func unless(not bool, s string) string {
	if not {
		return ""
	}
	return s
}

func (a *agent) figures(m *api.Member) api.Figures {
	if m.Figures == nil {
		return api.Figures{Sessions: m.Sessions}
	}
	return *m.Figures
}

// summary is what the page shows of the gateway in its charts.
func (a *agent) summary() string {
	m, faults := a.o.Members.Self(), uint64(0)
	f := a.figures(&m)
	for _, s := range a.o.Services.Services() {
		faults += s.Errors
	}
	return asJSON([]any{f.Sessions, f.BytesInTotal, f.BytesOutTotal, faults, ""})
}

// A cluster is what the page knows of it, by the instance keys of the members.
type cluster struct {
	name string
	// offers has every member that is alive, with its targets by balancer URI. The page
	// takes leave of a gateway that is not in it, a single one too.
	offers     map[string]map[string][]string
	balancers  map[string][]string
	management map[string][]string // where the page finds them
}

func (a *agent) cluster() cluster {
	c := cluster{a.o.Members.Cluster(), make(map[string]map[string][]string), make(map[string][]string), make(map[string][]string)}
	keys := make(map[string]string)
	for _, m := range append(a.o.Members.Others(), a.o.Members.Self()) {
		if m.State == api.Left || m.State == api.Failed {
			continue
		}
		key := a.instance(&m)
		keys[m.ID], c.offers[key] = key, nil
		if len(m.Management) > 0 {
			c.management[key] = m.Management
		}
	}
	for _, b := range a.o.Balancer.Balancers() {
		c.balancers[b.URI] = nil
		for _, t := range b.Targets {
			c.balancers[b.URI] = append(c.balancers[b.URI], t.URI)
			if key, ok := keys[t.Member]; ok {
				if c.offers[key] == nil {
					c.offers[key] = make(map[string][]string)
				}
				c.offers[key][b.URI] = append(c.offers[key][b.URI], t.URI)
			}
		}
	}
	return c
}
