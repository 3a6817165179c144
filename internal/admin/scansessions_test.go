package admin

import (
	"context"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
)

func (f *fake) Scan(_ context.Context, from selection.Offset, visit func(*api.Session) bool) (*selection.Offset, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for left := min(from.Left, len(f.sessions)) - 1; left >= 0; left-- {
		if !visit(&f.sessions[left]) {
			return &selection.Offset{Left: left}, nil
		}
	}
	return nil, nil
}

// scanAll returns all unsorted pages as one.
func (g *rig) scanAll(query string) (all api.SessionPage) {
	g.t.Helper()
	for {
		var p api.SessionPage
		if code := g.ask("GET sessions?sort=none&limit=17&cursor="+all.Next+query, &p); code != http.StatusOK || len(p.Items) > 17 {
			g.t.Fatalf("status %d, %d rows", code, len(p.Items))
		}
		all.Items, all.Missing = append(all.Items, p.Items...), append(all.Missing, p.Missing...)
		if all.Total, all.Next = all.Total+p.Total, p.Next; all.Next == "" {
			return all
		}
	}
}

func TestUnsortedPagesLookAtEachSessionOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		var want []api.Session
		for i, f := range g.members {
			f.have(40 + i)
			want = append(want, f.sessions...)
		}
		all := g.scanAll("")
		got, _ := selection.Sort(all.Items, "member")
		same := func(a, b api.Session) bool { return a.Member == b.Member && a.ID == b.ID }
		if !slices.EqualFunc(got, want, same) || all.Total != len(want) {
			t.Errorf("%d rows of %d, after %d looks", len(got), len(want), all.Total)
		}
		if one := g.scanAll("&member=member-2&filter=id%3D3"); len(one.Items) != 1 || one.Total != 41 {
			t.Errorf("filtered: %+v", one)
		}
		var sorted api.SessionPage
		g.ask("GET sessions?limit=1", &sorted)
		for _, query := range []string{"limit=0", "cursor=x", "cursor=" + sorted.Next, "filter=usr%3D1"} {
			if code := g.ask("GET sessions?sort=none&"+query, nil); code != http.StatusBadRequest {
				t.Errorf("%s: status %d", query, code)
			}
		}
	})
}

func TestUnsortedPagesContinuePastASilentMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, func(g *rig) { g.members[1].impostor = func(c net.Conn) { _ = c.Close() } })
		for _, f := range g.members {
			f.have(20)
		}
		if all := g.scanAll(""); len(all.Items) != 40 || len(all.Missing) != 1 || all.Missing[0].Member != g.members[1].self.ID {
			t.Errorf("%d rows, missing %v", len(all.Items), all.Missing)
		}
	})
}
