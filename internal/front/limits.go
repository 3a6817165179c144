package front

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
)

// A request meets the limits of its route in two steps. screen comes before the login, so that a denied or flooding client
// costs no password check. reserve comes after it, and before any backend is asked.

// An admission is what the request at hand has been granted. A request that waits is served again from its beginning, and
// must not pay twice.
type admission struct {
	screened [3]*clientlimit.Limits // of a balancer, its service, and a route that shelters the path
	claim    clientlimit.Claim      // until a conversation holds it
}

// end forgets the request.
func (a *admission) end() {
	if a.screened[0] != nil {
		a.claim.Release()
		clear(a.screened[:])
	}
}

// screen applies the networks and the handshake rate of route. If it reports false, the response is ready.
func (x *exchange) screen(route *Route, r *http1.Request) bool {
	return route.Options.Clients == nil || x.screenBy(route, r)
}

func (x *exchange) screenBy(route *Route, r *http1.Request) bool {
	limits, screened := route.Options.Clients, x.admission.screened[:]
	relayedAgain := route.Balancer != nil && len(x.tried) > 0
	if slices.Contains(screened, limits) {
		return true
	}
	if !relayedAgain {
		exceeded, wait := limits.Screen(x.t.RemoteAddr().Addr())
		if exceeded != clientlimit.None {
			x.refuseAtLimit(route, r, exceeded, wait)
			return false
		}
	}
	screened[max(slices.Index(screened, nil), 0)] = limits
	return true
}

// reserve is screen, and counts the request as a connection of its client and of user, who may be "".
func (x *exchange) reserve(route *Route, r *http1.Request, user string) bool {
	return route.Options.Clients == nil || x.screenBy(route, r) && x.reserveBy(route, r, user)
}

func (x *exchange) reserveBy(route *Route, r *http1.Request, user string) bool {
	limits, client, claim := route.Options.Clients, x.t.RemoteAddr().Addr(), &x.admission.claim
	if !claim.IsZero() {
		*claim = limits.Recount(*claim, client, user)
		return true
	}
	var exceeded clientlimit.Option
	if *claim, exceeded = limits.Reserve(client, user); exceeded != clientlimit.None {
		x.refuseAtLimit(route, r, exceeded, 0)
	}
	return exceeded == clientlimit.None
}

// refuseAtLimit responds with 403 or 429. wait is how long the client has to wait at least, if that is known.
func (x *exchange) refuseAtLimit(route *Route, r *http1.Request, exceeded clientlimit.Option, wait time.Duration) {
	f, res := Limited(route, x.t, exceeded), &x.w.res
	x.w.tell(f, r)
	res.route = route
	if f.Reason == NetworkDenied {
		x.forbid()
		return
	}
	wait = max(wait+time.Second-1, time.Second).Truncate(time.Second)
	if res.source && !res.relayed { // an EventSource gives up at 429
		ComeBack(&res.Reply)
		res.Body, res.close = sse.AppendRetry(nil, wait.Milliseconds()+rand.Int64N(1000)), true
		return
	}
	res.Add([]byte("Retry-After"), strconv.AppendInt(nil, int64(wait/time.Second), 10))
	x.deny(429)
}

// reserve counts the client of an inner handshake with its user. If it reports false, the client has been refused.
func (i *inner) reserve() (claim clientlimit.Claim, ok bool) {
	limits := i.route.Options.Clients
	if limits == nil {
		return claim, true
	}
	i.ws.ReleaseLimits()
	claim, exceeded := limits.Reserve(i.t.RemoteAddr().Addr(), i.login.Principal)
	if exceeded != clientlimit.None {
		i.w.tell(Limited(i.route, i.t, exceeded), nil)
		i.refuse(&http1.StatusError{Status: 429})
	}
	return claim, exceeded == clientlimit.None
}

// throttle puts the traffic limits of the route on an upgrade through a site; h handles the client's connection. A relay
// has none: the member that serves the client applies them. k is the throttle of the old process, or nil.
func (b *bridge) throttle(h session.Handler, f session.Framing, k *session.KeptThrottle) session.Handler {
	if b.client.Conn == nil || b.entry.Tally.Carrier == session.Relays {
		return h
	}
	t, ok := k.Restore(b.entry, b.conn, h, f).(*session.Throttle) // not every transport is comparable
	if ok {
		b.conn, b.client.Conn = t, bridgedClient{t, &b.frames}
	}
	return session.HandlerOf(b.conn, h)
}

const (
	// minEmulatedMessage is the size in bytes of an empty message of an emulated WebSocket.
	minEmulatedMessage = 2
	// minUploadSlice keeps a large message from being decoded a few bytes at a time when few tokens are left. The empty
	// messages that fit into it are paid for afterwards.
	minUploadSlice = 16
	// throttlePoll bounds the wait of an upstream request, so that it notices a reset, or a reload that raises its limit.
	throttlePoll = time.Second
)

// meter returns nil if nothing limits the upload.
func (u *upload) meter() *clientlimit.Meter {
	if u.s == nil || u.s.route.Options.Clients == nil || u.s.State != session.StateOpen {
		return nil
	}
	return u.s.Meter()
}

// decodeWith is decode, and charges m unless that is nil.
func (u *upload) decodeWith(m *clientlimit.Meter, p []byte) error {
	if m == nil {
		return u.decode(p)
	}
	in := &u.s.In
	before := in.Messages
	err := u.decode(p)
	m.Charge(int(in.Messages-before), len(p))
	return err
}

// allowance returns how many bytes of an upstream request may be decoded now, at most n.
func (s *emulated) allowance(m *clientlimit.Meter, n int) int {
	messages, bytes := m.Allowance(s.w.Uptime())
	if messages == 0 {
		return 0
	}
	return min(n, bytes, max(minUploadSlice, min(messages, n)*minEmulatedMessage))
}

// throttleUpload holds rest, the part of an upstream request that is beyond the limits, until the timer fires.
func (x *exchange) throttleUpload(m *clientlimit.Meter, rest []byte) outcome {
	u := x.up
	wait, option := m.Wait()
	if !u.throttled {
		u.s.Route().Options.Limited(u.s.remote, option, session.Paused)
	}
	u.own()
	u.throttled = true
	x.keepBytes(rest)
	x.t.Pause()
	x.t.SetTimeout(min(wait, throttlePoll))
	return waits
}

// wakeUpload continues a throttled upstream request. The connection is read again only when all held bytes have passed.
func (x *exchange) wakeUpload() {
	if session.CheckReset(x.t) {
		return
	}
	if s := x.up.s; s != nil && s.is(modePaused) {
		x.t.SetTimeout(session.Tick)
		return
	}
	x.uploading(nil)
}

// unthrottleUpload reads the connection again.
func (x *exchange) unthrottleUpload() {
	if u := x.up; u.throttled {
		u.throttled = false
		x.t.Resume()
	}
}

// isBeyondLimit reports whether c, an upstream request in an envelope, has to wait. An envelope is decoded whole, and paid
// for by the wait of the next one.
func (w *Worker) isBeyondLimit(c *call) bool {
	if c.route.Options.Clients == nil {
		return false
	}
	s, err := w.sessionOf(c)
	if err != nil {
		return false
	}
	m := s.Meter()
	if m == nil || s.allowance(m, 1) > 0 {
		return false
	}
	_, option := m.Wait()
	s.set(modePinged, false) // its pong may be in the request
	s.Route().Options.Limited(s.remote, option, session.Paused)
	return true
}
