package backends

import (
	"context"
	"errors"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// isSafeToProbe reports whether b may be probed although its configuration asks for no health check. A server that does
// not speak HTTP may take any connection for a client, or accept only one, and a reverse tunnel may carry only one.
func (b *BackEnd) isSafeToProbe() bool { return !b.uri.Raw() && b.isDirect() }

// Replacements returns the servers of b that stay in rotation if the addresses for which isOut is true are drained. If
// mayProbe is set, it first probes them until ctx is done, unless they have an active health check. absent lists
// the addresses at which a probe has found no server.
func (b *BackEnd) Replacements(ctx context.Context, isOut func(*upstream.Endpoint) bool, mayProbe bool) (list []api.Replacement, absent []*upstream.Endpoint) {
	current, _ := b.Addresses()
	left := slices.DeleteFunc(slices.Clone(current), isOut)
	if b.Drained() || len(left) == 0 && len(current) > 0 {
		return nil, nil
	}
	var results map[*upstream.Endpoint]error
	if mayProbe && b.isSafeToProbe() && !b.service.Config.Upstream().HasActiveCheck() {
		results = b.Verify(ctx, left)
	}
	for e, err := range results {
		if upstream.IsAbsent(err) {
			absent = append(absent, e)
		}
	}
	replicas := b.Replicas()
	if replicas == nil {
		return []api.Replacement{b.whole().asReplacement(b.ListedAs(), left, results)}, absent
	}
	for _, e := range replicas {
		if slices.Contains(left, e) {
			list = append(list, b.replica(e).asReplacement(b.AddressURI(e.Addr), []*upstream.Endpoint{e}, results))
		}
	}
	return list, absent
}

// asReplacement combines the state of v with the results of any probes of its endpoints.
func (v server) asReplacement(uri string, endpoints []*upstream.Endpoint, results map[*upstream.Endpoint]error) api.Replacement {
	var (
		hasPassed bool
		doubt     error // the error of a probe that proves nothing
		absence   error // the error of a probe that has found no server
		absent    int   // the number of such probes
	)
	for _, e := range endpoints {
		switch err, isProbed := results[e]; {
		case !isProbed:
		case err == nil:
			hasPassed = true
		case upstream.IsAbsent(err):
			absence = err
			absent++
		default:
			doubt = err
		}
	}
	_, isDropped := errors.AsType[upstream.DroppedProbe](doubt)
	r := api.Replacement{URI: uri}
	switch state, reason := v.state(); {
	case state == "down" && hasPassed:
		r.Finding = "responds, but has just been down: " + reason
	case state == "down" && v.health.Clients == upstream.Rejected:
		r.Fitness, r.Finding = api.Unfit, "down: "+reason
	case absent > 0 && absent == len(endpoints):
		r.Fitness, r.Finding = api.Unfit, "down: "+outage.Reason(absence)
	case state != "active":
		r.Finding = state + ": " + reason
	case hasPassed:
		r.Fitness, r.Finding = api.Fit, "responds"
	case errors.Is(doubt, upstream.ErrNoResponse):
		r.Finding = "has not responded yet, and may only be slow"
	case isDropped && (v.uri.Scheme == "ws" || v.uri.Scheme == "wss") && v.counted.Connections > 0: // Some WebSocket servers drop all but handshakes.
		r.Fitness, r.Finding = api.Fit, "in use"
	case doubt != nil:
		r.Finding = "its check was inconclusive: " + outage.Reason(doubt)
	case v.unchecked:
		r.Finding = reason
	case v.service.Config.Upstream().HasActiveCheck():
		r.Fitness, r.Finding = api.Fit, "passes its health checks"
	default:
		r.Fitness, r.Finding = api.Fit, "in use"
	}
	return r
}
