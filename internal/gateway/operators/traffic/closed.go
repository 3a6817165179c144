package traffic

import (
	"context"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
)

// maxClosed is how many closed sessions a member lists.
const maxClosed = 500

// inherited holds the closed sessions of the process before a binary upgrade. It is set before the admin API starts.
type inherited struct{ closed []api.ClosedSession }

// SnapshotClosed returns the closed sessions for the next process, or nil if a loop does not respond.
func (t *Traffic) SnapshotClosed() []api.ClosedSession {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	list, _ := t.Closed(ctx) // ignore the error: losing this list is no reason to fail the upgrade
	return list
}

// RestoreClosed restores the closed sessions that [Traffic.SnapshotClosed] returned in the previous process.
func (t *Traffic) RestoreClosed(list []api.ClosedSession) { t.inherited.closed = list }

// Closed implements [admin.ClosedSessions].
func (t *Traffic) Closed(ctx context.Context) ([]api.ClosedSession, error) {
	types := make(map[string]string)
	for _, s := range t.ServiceOf {
		if s != nil {
			types[s.Name] = s.Type
		}
	}
	var list []api.ClosedSession
	for _, w := range t.Sessions {
		var recent []session.Closed
		if err := session.On(ctx, w, func() { recent = w.RecentlyClosed() }); err != nil {
			return nil, err
		}
		// Newest first, since sessions that end in one loop iteration have the same time.
		for _, c := range slices.Backward(recent) {
			list = append(list, t.closedRow(&c, types[c.Service]))
		}
		api.SortClosed(list)
		list = list[:min(len(list), maxClosed)]
	}
	list = append(list, t.inherited.closed...)
	return list[:min(len(list), maxClosed)], nil
}

func (t *Traffic) closedRow(c *session.Closed, serviceType string) api.ClosedSession {
	row := api.ClosedSession{
		Member: t.Member, ID: c.ID, Service: c.Service, Type: serviceType, Transport: c.Carrier.String(), Client: c.Client, User: c.User,
		Opened: c.Opened, Closed: c.At, BytesIn: c.In.Bytes, BytesOut: c.Out.Bytes, MessagesIn: c.In.Messages, MessagesOut: c.Out.Messages,
		Balanced: c.Balanced, ClosedBy: report.ClosedBy(&c.Ending, c.Carrier), Cause: report.Cause(&c.Ending), Detail: report.Detail(&c.Ending),
	}
	if e := &c.Ending; report.HasCloseStatus(e, c.Carrier) {
		row.Code, row.Reason, row.CodeUnknown = int(e.Code), e.Reason, e.Code == 0
	}
	if c.Backend.IsValid() {
		row.Backend = report.Address(c.Backend)
	}
	return row
}
