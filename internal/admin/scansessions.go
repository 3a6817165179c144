package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
)

// A Scanner is a [Sessions] that can continue a listing where it stopped.
type Scanner interface {
	// Scan calls visit for each session, starting at the offset from, until visit returns false. It returns the offset
	// at which to continue, or nil at the end. visit runs on event loops, and may still be running after Scan has
	// returned an error.
	Scan(ctx context.Context, from selection.Offset, visit func(*api.Session) bool) (next *selection.Offset, err error)
}

// Scan implements [Scanner]. It fails unless the Sessions of the current generation implement it too.
func (c *current) Scan(ctx context.Context, from selection.Offset, visit func(*api.Session) bool) (*selection.Offset, error) {
	own, ok := c.Load().Sessions.(Scanner)
	if !ok {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: "this member lists its sessions only in sorted order"}
	}
	return own.Scan(ctx, from, visit)
}

// scan serves one unsorted page of the cluster's sessions. Each page comes from a single member: the member that the
// cursor names or, if it has left, the member with the next higher ID.
func (s sessions) scan(r *http.Request, own Scanner) (any, error) {
	scan, err := selection.NewScan(r.URL.Query(), time.Now())
	if err != nil {
		return nil, err
	}
	includesSelf, members, err := s.scope(r, "all")
	if err != nil {
		return nil, err
	}
	self := s.o.Members.Self()
	if includesSelf {
		members = append(members, self)
	}
	from := scan.From
	members = slices.DeleteFunc(members, func(m api.Member) bool { return m.ID < from.Member })
	slices.SortFunc(members, func(a, b api.Member) int { return strings.Compare(a.ID, b.ID) })
	absent := s.absent(r) // reported once, on the last page
	if len(members) == 0 {
		scan.Page.Missing = absent
		return scan.Page, nil
	}
	if members[0].ID != from.Member {
		from = selection.ScanCursor{Member: members[0].ID, At: selection.Start}
	}
	if from.Member == self.ID {
		next, err := own.Scan(r.Context(), from.At, scan.Add)
		if err != nil {
			return nil, err
		}
		if next != nil {
			scan.Page.Next = selection.ScanCursor{Member: self.ID, At: *next}.String()
		}
	} else {
		q := asked(r, nil)
		q.query.Set("cursor", from.String())
		if a := ask[api.SessionPage](r.Context(), s.others, members[:1], q)[0]; a.err != nil {
			scan.Page.Missing = a.missing(nil)
		} else {
			scan.Page = a.value
		}
	}
	if scan.Page.Next == "" && len(members) > 1 {
		scan.Page.Next = selection.ScanCursor{Member: members[1].ID, At: selection.Start}.String()
	}
	if scan.Page.Next == "" {
		scan.Page.Missing = append(scan.Page.Missing, absent...)
	}
	return scan.Page, nil
}
