package traffic

import (
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// totals are the sums of one loop's client-side counters. They are read every second, so the loop adds them up itself
// instead of copying all its counters.
type totals struct {
	requests, opened, closed uint64
	bytesIn, bytesOut        uint64
	messagesIn, messagesOut  uint64
	sessions, serverErrors   uint64

	openedAt   []openedAt
	handshakes latency.Times // handshake durations in the last minute
}

// An openedAt is the number of sessions opened on one route over one transport.
type openedAt struct {
	route *session.RouteState
	count uint64
}

// totalsOf sums the counters of w. It runs on the loop of w.
func (t *Traffic) totalsOf(w *session.Worker) *totals {
	t.loopReports.refresh(w)
	sum := new(totals)
	for a := range w.LiveTallies() {
		if _, known := t.Service(a.Route); !known || a.Dialed {
			continue
		}
		for status, n := range a.AllStatuses {
			sum.requests += n
			switch {
			case status >= http.StatusInternalServerError:
				sum.serverErrors += n
			case status == http.StatusSwitchingProtocols && a.Carrier == session.Requests: // through an http.proxy
				sum.sessions += n
			}
		}
		if a.Carrier != session.Requests {
			sum.sessions += a.Opened
		}
		sum.opened += a.Opened
		sum.closed += a.Opened - a.Open()
		sum.bytesIn += a.In.Bytes
		sum.bytesOut += a.Out.Bytes
		sum.messagesIn += a.In.Count()
		sum.messagesOut += a.Out.Count()
		if a.Route != nil {
			sum.openedAt = append(sum.openedAt, openedAt{a.Route.State, a.Opened})
		}
	}
	w.Handshakes.Last(time.Now(), &sum.handshakes)
	return sum
}

// Sum adds the traffic totals of all services to f.
func (t *Traffic) Sum(f *api.Figures) {
	var handshakes latency.Times
	for _, sum := range collect(t.Sessions, t.loopReports.totals, t.totalsOf) {
		f.RequestsTotal += sum.requests
		f.NewSessionsTotal += sum.sessions
		f.ServerErrorsTotal += sum.serverErrors
		f.OpenedTotal += sum.opened
		f.ClosedTotal += sum.closed
		f.BytesInTotal += sum.bytesIn
		f.BytesOutTotal += sum.bytesOut
		f.MessagesIn += sum.messagesIn
		f.MessagesOut += sum.messagesOut
		handshakes.Add(&sum.handshakes)
	}
	f.HandshakeP99 = handshakes.Quantile(.99).Seconds()
}

// Opened returns the number of sessions opened on a route, as of the last call of [Traffic.Sum].
func (t *Traffic) Opened(r *front.Route) (n uint64) {
	for _, sum := range reports(t.loopReports.totals) {
		for _, at := range sum.openedAt {
			if at.route == r.State {
				n += at.count
			}
		}
	}
	return n
}
