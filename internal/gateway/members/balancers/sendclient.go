package balancers

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// Balance implements [front.Balancer]. It writes the result of [decide] into a, sets the sticky cookie, and updates the
// metrics.
func (b *balancer) Balance(sq *front.Query, a *front.Decision) {
	if sq.Chosen != nil && b.repeatDecision(sq, a) {
		return
	}
	now := time.Now()
	f := b.facts(sq, now)
	d := decide(&f, clientTable{b, sq.Transport})
	b.fillDecision(d, sq, a, now)
	switch {
	case d.target != nil:
		f.query.Visitor = d.clientID
		b.count(&f.query, d.target, sq.Client, d.action)
		b.setStickyCookie(&f.query, d.target, sq.Client, a, now)
	case d.reason == reasonSurplus: // The client still has its old connection, so this is not reported as a refusal.
	case d.reason == reasonFull:
		b.refuse(sq, front.NoRoom, a.NoneStatus)
	case b.unserved, d.reason == reasonRelayed:
		b.refuse(sq, front.NoTarget, a.NoneStatus)
	case f.query.Secure:
		b.noTarget[1].Add(1)
		b.reportNoTarget(sq, now)
	default:
		b.noTarget[0].Add(1)
		b.reportNoTarget(sq, now)
	}
}

// repeatDecision fills a with the decision that was made before the request had to wait. It reports false if that
// target no longer accepts the client. It looks the route up again, because a reload may have replaced it.
func (b *balancer) repeatDecision(sq *front.Query, a *front.Decision) bool {
	chosen := sq.Chosen
	t := b.all.Table.LocalTarget(b.uri, chosen.Target)
	if t == nil || !(clientTable{b, sq.Transport}).canServe(t) {
		return false
	}
	a.Action, a.Local, a.Target = front.ActionServe, b.all.RouteOf[t.URI], t.URI
	a.Location = append(a.Location[:0], chosen.Location...)
	a.SetCookie, a.AlwaysSetsCookie = append(a.SetCookie[:0], chosen.SetCookie...), chosen.AlwaysSetsCookie
	return true
}

// fillDecision fills in a from the decision d, except for the sticky cookie.
func (b *balancer) fillDecision(d decision, sq *front.Query, a *front.Decision, now time.Time) {
	a.Location, a.SetCookie, a.Action, a.NoneStatus = a.Location[:0], a.SetCookie[:0], d.action, b.none
	a.AlwaysSetsCookie = false
	a.NoResponseTimeout = b.class == balance.HTTP // An HTTP backend may not respond until it has data to send.
	t := d.target
	if d.action == front.ActionRedirect || d.reason == reasonOptional {
		ua, _ := sq.Request.Header("User-Agent")
		r := balance.Redirect{Kind: kinds[sq.Client], Form: b.form.For(ua), KeepQuery: b.keep, Subpath: sq.Subpath, Path: sq.Suffix, Query: sq.Request.RawQuery}
		a.Location = t.AppendURI(a.Location, &r)
	}
	switch {
	case d.action == front.ActionServe:
		a.Local, a.Target = b.all.RouteOf[t.URI], t.URI
	case d.action == front.ActionRelay:
		a.Member, a.Dial, a.Authority, a.Path = t.Member, d.addr, t.Authority(), t.Path
		if len(sq.Subpath) > 0 {
			a.Path = strings.TrimSuffix(t.Path, "/") + string(sq.Subpath)
		}
		chain := accept.CertificateOn(sq.Transport)
		a.DialPath = b.all.Relays.Path(t, b.verified || chain != nil)
		key, _ := sq.Request.Header("Sec-WebSocket-Key")
		a.Client = b.all.Vouchers.Voucher(login.RelayedClient{Addr: sq.Transport.RemoteAddr(), Chain: chain}, login.RequestTo([]byte(a.Authority), []byte(a.Path), key), now)
	case d.reason == reasonFull, d.reason == reasonSurplus, d.reason == reasonRelayed:
		a.NoneStatus = http.StatusServiceUnavailable
	case d.reason == reasonNoTarget && b.unserved:
		a.NoneStatus = http.StatusNotFound
	}
}

// count updates the metrics for a client that is sent to t, including whether its sticky cookie was honored. It records
// a redirect as pending, unless the client may never be seen to arrive: monitors and crawlers may not follow redirects,
// and HTTP handlers report only upgrades.
func (b *balancer) count(q *balance.Query, t *balance.Target, client front.ClientKind, how front.Action) {
	sticky := q.Cookie.Outcome(t)
	if sticky != balance.NoCookie {
		b.sticky[sticky].Add(1)
	}
	via := balance.ViaHandshake
	switch {
	case how == front.ActionServe:
		via = balance.ViaHere
	case how == front.ActionRelay:
		via = balance.ViaRelay
	case client == front.ClientEmulated:
		via = balance.ViaWSE
	case b.class == balance.SSE:
		via = balance.ViaSSE
	case client == front.ClientHTTP:
		via = balance.ViaHTTP
	}
	t.Count(via)
	if !t.Local {
		b.sentOn.Add(1)
	}
	if how == front.ActionRedirect && !q.MayNotArrive {
		if sticky == balance.Hit {
			b.all.Table.Reopen(q.Visitor, t)
		}
		b.all.Table.Redirected(q.Visitor, t)
	}
}

// setStickyCookie sets the sticky cookie for the member of t in a, if the client needs a new one. A redirected
// WebSocket client always gets one, because its timestamp records the time of the redirect. Plain HTTP clients make
// many requests at once, so their cookie does not record redirects.
func (b *balancer) setStickyCookie(q *balance.Query, t *balance.Target, client front.ClientKind, a *front.Decision, now time.Time) {
	if b.cookies == nil {
		return
	}
	date := b.cookies.Admitted(now)
	isRedirect := a.Action == front.ActionRedirect
	switch {
	case isRedirect && client != front.ClientHTTP && client != front.ClientEvents:
		date = b.cookies.Sent(&q.Cookie, t, now)
	case q.Cookie.NeedsNewTimestamp(t):
		a.AlwaysSetsCookie = true
	case isRedirect && !q.MayNotArrive: // An event stream whose redirect is tracked as pending always gets a cookie.
	case !b.cookies.Due(&q.Cookie, t, now):
		return
	}
	a.SetCookie = b.cookies.AppendSetCookie(a.SetCookie, t, q.Secure, date)
}

// reportNoTarget records that a client was refused because no target is available, and logs a warning at most once a
// second.
func (b *balancer) reportNoTarget(q *front.Query, now time.Time) {
	b.refuse(q, front.NoTarget, cmp.Or(b.none, http.StatusServiceUnavailable))
	last := b.complained.Load()
	if now.Unix() > last && b.complained.CompareAndSwap(last, now.Unix()) {
		if b.all.Config.Bare {
			b.all.Log.Warn("client refused", "event", "balancer.no_target", "reason", "no member is available for this balancer",
				"client", report.Address(q.Transport.RemoteAddr()), "uri", b.uri, "config", report.Place(b.at), "see", "kzfast refusals")
			return
		}
		kind := "WebSocket"
		if q.Client == front.ClientHTTP || q.Client == front.ClientEvents {
			kind = "HTTP"
		}
		b.all.Log.Warn(fmt.Sprintf("Rejected %s request for URI %q on session %s: no available balancee URI was found", kind, b.uri, q.Transport.RemoteAddr()),
			"event", "balancer.no_target", "config", report.Place(b.at))
	}
}

// refuse adds a refused client to the list that "kzfast refusals" shows.
func (b *balancer) refuse(q *front.Query, why front.Reason, status int) {
	b.all.Refusals.Add(&front.Refusal{
		Reason: why, Route: b.Route, Client: q.Transport, Host: q.Request.Authority, Path: q.Path, Status: status,
	})
}
