package cli

import (
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// quietTime is how long sticky sessions must be idle before --wait ends for a drain without a deadline. The gateway
// cannot know whether such a session is over.
const quietTime = time.Minute

// A drainWait tracks a drained backend until it is no longer in use.
type drainWait struct {
	uri, service string // uri may be an address; see api.IsAddress
	configured   bool   // uri names a configured backend, rather than an address, which is listed only while it has clients
	requests     uint64 // requests from sticky sessions at the last update
	lastUsed     time.Time

	// pool is the named pool that the drain has reached, and poolURI the backend in it. They stand in for uri and
	// service once a reload has removed that path or service.
	pool, poolURI string
}

// update returns a progress message for the drain, given the current list of services, and reports whether the wait is
// over.
func (w *drainWait) update(l api.List[api.Service], now time.Time) (text string, done bool, err error) {
	reached, others := api.FindUses(l.Items, w.uri, w.service)
	if len(reached) == 0 && w.pool != "" {
		reached, others = api.FindUses(l.Items, w.poolURI, w.pool)
	}
	var (
		drained  []api.Use
		requests uint64
		pinned   *api.PinnedSessions
	)
	for _, u := range reached {
		w.configured = w.configured || u.Row.URI == u.Backend.URI
		if u.Service.IsPool() {
			w.pool, w.poolURI = u.Service.Name, u.Row.URI
		}
		if u.Row.State == "drained" {
			drained = append(drained, u)
		}
		if u.Row.Pinned != nil {
			pinned, requests = u.Row.Pinned, requests+u.Row.Pinned.Requests
		}
	}
	// The drain may be meant for only some members, as that of a loopback address is.
	isElsewhere := func(u api.Use) bool {
		return !slices.ContainsFunc(drained, func(v api.Use) bool { return v.Service.Member == u.Service.Member })
	}
	listed, connections := len(reached) > 0, api.Connections(drained)
	undrained := slices.DeleteFunc(reached, func(u api.Use) bool { return u.Row.State == "drained" || isElsewhere(u) })
	busy := slices.DeleteFunc(others, func(u api.Use) bool { return u.Row.Sessions == 0 || isElsewhere(u) })
	if w.lastUsed.IsZero() || requests != w.requests || connections > 0 {
		w.lastUsed, w.requests = now, requests
	}
	switch uri := clean(w.uri); {
	case slices.ContainsFunc(l.Missing, api.Missing.WasAsked), connections > 0:
	case !listed && w.configured:
		return "", true, fail(No, "%s is not configured any more, and may still have clients", uri)
	case listed && len(drained) == 0:
		return "", true, fail(No, "%s accepts clients again", uri)
	case len(undrained) > 0:
		return "", true, fail(No, "%s accepts clients again in %s", uri, clean(api.NameServices(undrained)))
	case pinned == nil && len(busy) > 0:
		return fmt.Sprintf("the connections of %s have ended, but the server still has %s from %s",
			clean(api.NameServices(drained)), count(api.Connections(busy), "connection"), clean(api.NameServices(busy))), true, nil
	case pinned == nil:
		return uri + " has no connections left", true, nil
	case !pinned.Until.IsZero():
	case now.Sub(w.lastUsed) >= quietTime:
		return fmt.Sprintf("%s has been idle for %v; a sticky session that returns is still sent there", uri, quietTime), true, nil
	default:
		return fmt.Sprintf("%s; waiting until they have been idle for %v (--deadline ends them)", remaining(0, pinned), quietTime), false, nil
	}
	return remaining(connections, pinned), false, nil
}

// waitDrained waits until a drained backend has neither clients nor sticky sessions left.
func (t *talk) waitDrained(b *backendTarget, uri string) error {
	q := url.Values{}
	if err := t.of(b.member, q); b.member != "all" && err != nil {
		return err
	}
	w, last := drainWait{uri: uri, service: b.service}, ""
	for tick := time.NewTicker(pollPause); ; {
		l, err := get[api.List[api.Service]](t.gateway, "services", q)
		if err != nil {
			return err
		}
		text, done, err := w.update(l, time.Now())
		if err != nil {
			return err
		}
		if text != last {
			last = text
			t.note("%s", text)
		}
		if done {
			t.missing(l.Missing)
			return nil
		}
		select {
		case <-tick.C:
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	}
}
