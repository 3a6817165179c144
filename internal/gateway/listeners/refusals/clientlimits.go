package refusals

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

const (
	behindProxy = "; if this is a proxy's address, list it in kz:trusted.proxies"
	unknownAddr = "; if it is 255.255.255.255, have the proxy send only one of X-Forwarded-For and Forwarded"
)

var clientLimitTexts = [clientlimit.NumOptions]struct{ reason, remedy string }{
	clientlimit.Allow:           {"the client's address is not in an allowed network", "add its network to kz:client.allow" + behindProxy + unknownAddr},
	clientlimit.Deny:            {"the client's address is in a denied network", "remove its network from kz:client.deny" + behindProxy + unknownAddr},
	clientlimit.HandshakeRate:   {"the client's address connects too often", "raise kz:client.handshake.rate or kz:client.handshake.burst" + behindProxy},
	clientlimit.Connections:     {"the client's address has too many connections", "raise kz:client.connections" + behindProxy},
	clientlimit.UserConnections: {"the user has too many connections", "raise kz:user.connections"},
	clientlimit.MessageRate:     {"the client sends too many messages", "have the client send less, or raise kz:client.message.rate"},
	clientlimit.ByteRate:        {"the client sends too many bytes", "have the client send less, or raise kz:client.byte.rate"},
}

// explainLimit returns why the per-client limit o has refused a client, how to admit it, and where the limit is
// configured.
func (r *OfAccept) explainLimit(o clientlimit.Option) (text, remedy string, at conf.Pos) {
	t := &clientLimitTexts[o]
	return t.reason + " (" + o.String() + ")", t.remedy, r.Service.AcceptOptions.Clients.Places[o.String()]
}

// Limited returns the function that reports when a per-client limit throttles or disconnects a client of route. Refused
// requests are reported separately.
func (c *Counter) Limited(route *front.Route) session.LimitFunc {
	return func(client netip.AddrPort, o clientlimit.Option, effect session.Effect) {
		switch effect {
		case session.Paused:
			c.addEffect(route, client, o, "paused: ", "client throttled")
		case session.Disconnected:
			c.addEffect(route, client, o, "closed: ", "connection closed at a limit")
		}
	}
}

// addEffect counts, logs and journals the effect of a limit on an admitted client, which does not count as a refusal.
func (c *Counter) addEffect(route *front.Route, client netip.AddrPort, o clientlimit.Option, prefix, message string) {
	r := c.ByRoute[route]
	r.counts.write().byOption[o].Add(1)
	others, ok := r.counts.write().logged.Allow(o.String(), 1, time.Second, time.Now())
	if !ok {
		return
	}
	text, remedy, at := r.explainLimit(o)
	e := api.Refusal{
		Member: c.member, Reason: prefix + text, Client: report.Address(client), Service: r.Service.Name, Config: report.Place(at), Remedy: remedy, Count: others + 1,
	}
	c.journal.Refused(e)
	about := []any{"reason", text, "client", e.Client, "option", o.String(), "service", e.Service, "config", e.Config, "remedy", remedy}
	if others > 0 {
		about = append(about, "others", others)
	}
	c.log.Warn(message, append(about, "see", "kzfast refusals")...)
}

// measureLimits emits a series for each configured limit, even while it is 0, so that its first increase shows in a
// rate.
func (r *OfAccept) measureLimits(e metrics.Emitter) {
	for o := clientlimit.None + 1; o < clientlimit.NumOptions; o++ {
		if _, isConfigured := r.Service.AcceptOptions.Clients.Places[o.String()]; isConfigured {
			e.Value(metrics.ClientLimited, float64(r.counts.read().byOption[o].Load()), r.Service.Name, o.String())
		}
	}
}
