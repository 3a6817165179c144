package refusals

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

const (
	pageTime   = time.Minute // without a refusal, after which a page is forgotten
	maxPages   = 32          // of one accept that are remembered; strangers can name as many as they like
	pagesOften = 3           // refusals that are no mishap
	pagesShare = 20          // and one in so many clients of the service
)

// refusedPages are the origins of pages that one accept has turned away lately. The lock is a leaf, which
// loops take for each of them.
type refusedPages struct {
	mu       sync.Mutex
	byOrigin map[string]*refusedPage
}

type refusedPage struct {
	first, last time.Time
	count       uint64
	opened      uint64 // conversations of the service until first
}

// add counts a client of a page.
func (p *refusedPages) add(page string, opened func() uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.byOrigin[page]
	if k == nil {
		p.makeRoom(now)
		if p.byOrigin == nil {
			p.byOrigin = make(map[string]*refusedPage)
		}
		k = &refusedPage{first: now, opened: opened()}
		p.byOrigin[page] = k
	}
	k.last = now
	k.count++
}

// forget drops pages that have not come for a while. mu is held.
func (p *refusedPages) forget(now time.Time) {
	maps.DeleteFunc(p.byOrigin, func(_ string, k *refusedPage) bool { return now.Sub(k.last) > pageTime })
}

// makeRoom drops the page that has come least often if there are too many. mu is held.
func (p *refusedPages) makeRoom(now time.Time) {
	p.forget(now)
	if len(p.byOrigin) < maxPages {
		return
	}
	rarest := ""
	for page, k := range p.byOrigin {
		if rarest == "" || k.count < p.byOrigin[rarest].count {
			rarest = page
		}
	}
	delete(p.byOrigin, rarest)
}

// most gives the page that has come most often of those that make up a good part of the clients, and how
// many others there are.
func (p *refusedPages) most(openedUntilNow func() uint64, now time.Time) (page string, k refusedPage, others int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.forget(now); len(p.byOrigin) == 0 {
		return "", k, 0
	}
	opened := openedUntilNow()
	for origin, o := range p.byOrigin {
		if o.count < pagesOften || o.count*pagesShare < o.count+opened-min(o.opened, opened) {
			continue
		}
		others++
		if o.count > k.count || o.count == k.count && origin < page {
			page, k = origin, *o
		}
	}
	return page, k, max(others-1, 0)
}

// Troubles has an alarm for each service that turns away many clients of one page: it may have moved
// to another address. It adds those for messages that are too large.
func (c *Counter) Troubles(now time.Time) (list []api.Trouble) {
	for r, at := range c.refusing {
		s := at.Service
		page, k, others := at.counts.write().pages.most(func() uint64 { return c.opened(r) }, now)
		if page == "" || slices.ContainsFunc(list, func(t api.Trouble) bool { return t.About == s.Name }) {
			continue
		}
		text := fmt.Sprintf("pages of %s may not use service %s: %d clients were rejected", page, s.Name, k.count)
		if others > 0 {
			text += fmt.Sprintf("; so were clients of %d other origins", others)
		}
		list = append(list, api.Trouble{Lasts: report.MishapTime, Alarm: api.Alarm{
			Name: "origin_refused", Severity: api.Warning, About: s.Name, Since: k.first, Text: text, Remedy: c.letIn(r, page),
		}})
	}
	return append(list, c.oversizedTroubles(now)...)
}

// letIn says how pages of an origin get in: at the service that has turned them away, and on the other side
// of the balancer.
func (c *Counter) letIn(r *front.Route, page string) string {
	if page == "" { // what the client says is no origin, and nobody can allow it
		return "add a <cross-site-constraint> with this <allow-origin>"
	}
	var places []string
	for _, s := range c.Closed(r, page) {
		at := s.Pos
		if len(s.CrossSite) > 0 {
			at = s.CrossSite[0].Pos
		}
		places = append(places, fmt.Sprintf("%s (%s)", s.Name, report.Place(at)))
	}
	return fmt.Sprintf("if these pages are yours, add <cross-site-constraint><allow-origin>%s</allow-origin></cross-site-constraint> to service %s", page, strings.Join(places, " and to service "))
}
