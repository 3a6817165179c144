package refusals

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// routinePeriod is the minimum interval between reports of a routine close, such as an idle timeout. It keeps these
// from pushing other entries out of the journal.
const routinePeriod = time.Minute

// AddCutoff logs and journals a client that a limit has closed. It implements [session.Worker].CutOff. Such a client
// was admitted, so it does not count as refused.
func (c *Counter) AddCutoff(cut session.Cutoff) {
	route := c.routes[cut.Route.Latest()]
	r := c.ByRoute[route]
	service := r.Service
	if service == nil {
		service = new(conf.Service)
	}
	l, ok := limitOf(&cut, service)
	if !ok {
		return
	}
	if route != nil && (l == messageFromClient || l == messageToClient) {
		r.counts.write().oversized.add(limitTexts[l].reason, func() uint64 { return c.opened(route) }, time.Now())
	}
	c.reportLimit(r, l, cut.Client, cut.Cause)
}

// AddSendTimeout logs and journals a client or backend that was reset because it had stopped reading. The engine
// reports this, also for plain HTTP and for a session that had already ended.
func (c *Counter) AddSendTimeout(peer netip.AddrPort) {
	c.reportLimit(c.ByRoute[nil], sendTimeout, peer, nil)
}

func (c *Counter) reportLimit(r *OfAccept, l limit, client netip.AddrPort, cause error) {
	text, period := &limitTexts[l], time.Second
	if text.level == slog.LevelInfo {
		period = routinePeriod
	}
	others, ok := r.counts.write().logged.Allow(text.reason, 1, period, time.Now())
	if !ok {
		return
	}
	e := api.Refusal{Member: c.member, Reason: "closed: " + text.reason, Client: "-", Remedy: text.remedy, Count: others + 1}
	if client.IsValid() {
		e.Client = report.Address(client)
	}
	about := []any{"reason", text.reason, "client", e.Client}
	if closed := new(wsproto.CloseError); (l == messageFromClient || l == flood) && errors.As(cause, &closed) && closed.Err != nil {
		e.Reason += ": " + closed.Err.Error()
		about = append(about, "err", closed.Err)
	}
	if text.option != "" {
		e.Reason += " (" + text.option + ")"
		about = append(about, "option", text.option)
	}
	if r.Service != nil {
		e.Service, e.Config = r.Service.Name, report.Place(r.Service.Pos)
		about = append(about, "service", e.Service, "config", e.Config)
	}
	about = append(about, "remedy", text.remedy)
	if others > 0 {
		about = append(about, "others", others)
	}
	c.journal.Refused(e)
	c.log.Log(context.Background(), text.level, "connection closed at a limit", append(about, "see", "kzfast refusals")...)
}

// oversizedTroubles returns an alarm for each service that closes many of its clients for oversized messages. Such
// clients usually reconnect and send the same message again.
func (c *Counter) oversizedTroubles(now time.Time) (list []api.Trouble) {
	for route, r := range c.refusing {
		reason, k, _ := r.counts.write().oversized.most(func() uint64 { return c.opened(route) }, now)
		if reason == "" || slices.ContainsFunc(list, func(t api.Trouble) bool { return t.About == r.Service.Name }) {
			continue
		}
		text := limitTexts[slices.IndexFunc(limitTexts[:], func(t limitText) bool { return t.reason == reason })]
		list = append(list, api.Trouble{Lasts: report.MishapTime, Alarm: api.Alarm{
			Name: "message_too_large", Severity: api.Warning, About: r.Service.Name, Since: k.first,
			Text:   fmt.Sprintf("service %s has closed %d clients: %s", r.Service.Name, k.count, reason),
			Remedy: fmt.Sprintf("%s (%s)", text.remedy, report.Place(r.Service.Pos)),
		}})
	}
	return list
}
