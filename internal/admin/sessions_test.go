package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// All pages together are all sessions in order, whatever they are sorted by.
func TestPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		var all []api.Session
		for i, f := range g.members {
			f.have(40 + i)
			all = append(all, f.sessions...)
		}
		for sort, compare := range map[string]func(a, b api.Session) int{
			"-bytesIn": func(a, b api.Session) int { return cmp.Compare(b.BytesIn, a.BytesIn) },
			"user":     func(a, b api.Session) int { return strings.Compare(a.User, b.User) },
			"client":   func(a, b api.Session) int { return a.Client.Addr().Compare(b.Client.Addr()) },
			"age":      func(a, b api.Session) int { return b.Opened.Compare(a.Opened) },
			"-idle":    func(a, b api.Session) int { return a.Active.Compare(b.Active) },
		} {
			slices.SortFunc(all, func(a, b api.Session) int {
				return cmp.Or(compare(a, b), strings.Compare(a.Member, b.Member), cmp.Compare(a.ID, b.ID))
			})
			var got []api.Session
			for cursor := ""; ; {
				var p api.SessionPage
				if code := g.ask("GET sessions?limit=17&sort="+sort+"&cursor="+cursor, &p); code != http.StatusOK {
					t.Fatalf("status %d", code)
				}
				if p.Total != len(all) || p.Matched != len(all) || len(p.Items) > 17 {
					t.Fatalf("%d of %d, %d rows", p.Matched, p.Total, len(p.Items))
				}
				got = append(got, p.Items...)
				if cursor = p.Next; cursor == "" {
					break
				}
			}
			same := func(a, b api.Session) bool { return a.Member == b.Member && a.ID == b.ID }
			if !slices.EqualFunc(got, all, same) {
				t.Errorf("sorted by %s: %d rows of %d, or another order", sort, len(got), len(all))
			}
		}
	})
}

func TestSessionRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		g.members[0].have(10)
		g.members[1].have(10)
		var p api.SessionPage
		if g.ask("GET sessions?filter=user%3Duser-1&filter=id%3C5&member=member-2", &p); p.Total != 10 || p.Matched != 1 || len(p.Items) != 1 || p.Next != "" {
			t.Errorf("filtered: %+v", p)
		}
		g.ask("GET sessions?limit=1&sort=user", &p)
		for _, query := range []string{"limit=1001", "limit=0", "sort=usr", "filter=usr%3D1", "cursor=x", "sort=id&cursor=" + p.Next} {
			var problem api.Problem
			if code := g.ask("GET sessions?"+query, &problem); code != http.StatusBadRequest || problem.Title == "" {
				t.Errorf("%s: status %d, %+v", query, code, problem)
			}
		}
	})
}

func TestCSV(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 1)
		g.members[0].set(func() {
			g.members[0].sessions = []api.Session{{ID: 1, User: "=HYPERLINK(1)", Client: netip.MustParseAddrPort("[2001:db8::1]:1")}, {ID: 2, User: `a "b", c`}}
		})
		rec := g.request("GET sessions?sort=id&limit=1", http.Header{"Accept": {"text/csv"}})
		head, row, _ := strings.Cut(rec.Body.String(), "\n")
		if !strings.HasPrefix(head, "member,id,service,") || !strings.Contains(row, ",[2001:db8::1]:1,'=HYPERLINK(1),") {
			t.Errorf("%s", rec.Body)
		}
		next, _, _ := strings.Cut(strings.TrimPrefix(rec.Header().Get("Link"), "<"), ">")
		rec = g.request("GET sessions"+next, http.Header{"Accept": {"text/csv"}})
		if !strings.Contains(rec.Body.String(), `,"a ""b"", c",`) || rec.Header().Get("Link") != "" {
			t.Errorf("second page %q: %s", next, rec.Body)
		}
	})
}

func TestSameAnswerIsNotSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		first := g.request("GET services", nil)
		same := http.Header{"If-None-Match": {first.Header().Get("ETag")}}
		if code := g.request("GET services", same).Code; code != http.StatusNotModified {
			t.Errorf("status %d", code)
		}
		g.members[1].set(func() { g.members[1].services = []api.Service{{Name: "new"}} })
		if code := g.request("GET services", same).Code; code != http.StatusOK {
			t.Errorf("status %d after a change", code)
		}
	})
}

func TestClosing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		left := func() (n int) {
			for _, f := range g.members {
				n += len(f.sessions)
			}
			return n
		}
		for _, f := range g.members {
			f.have(14) // two of each user
		}
		step := func(request string, count, remain int) {
			t.Helper()
			var d api.Done
			if code := g.ask(request, &d); code != http.StatusOK || d.Count != count || left() != remain {
				t.Errorf("%s: status %d, %+v, %d left", request, code, d, left())
			}
		}
		step(`POST sessions/close {"filter":["user=user-1"],"dryRun":true}`, 6, 42)
		step(`POST sessions/close {"filter":["user=user-1"],"max":3}`, 3, 39)
		step(`POST users/user-1/close`, 3, 36)
		step(`POST sessions/close {"ids":{"tcp://10.0.0.1:5942":[1],"tcp://10.0.0.3:5942":[3,4,99]}}`, 3, 33)
		step("DELETE sessions/"+url.PathEscape("tcp://10.0.0.3:5942")+"/1", 1, 32)
		if code := g.ask("DELETE sessions/member-3/1", nil); code != http.StatusNotFound {
			t.Errorf("closed twice: status %d", code)
		}
		if code := g.ask(`POST sessions/close {"max":1,"code":1005}`, nil); code != http.StatusBadRequest || left() != 32 {
			t.Errorf("a reserved close code: status %d, %d sessions left", code, left())
		}
		if code := g.ask("POST sessions/close {}", nil); code != http.StatusBadRequest || left() != 32 {
			t.Errorf("all closed by accident: status %d, %d left", code, left())
		}
		if code := g.ask(`POST sessions/close {"filters":["user=joe"],"max":1}`, nil); code != http.StatusBadRequest || left() != 32 {
			t.Errorf("closed by a misspelt request: status %d, %d left", code, left())
		}
		events := g.members[2].journal.Events(0)
		if len(events) == 0 || !strings.Contains(events[len(events)-1].Text, "ann (10.9.9.9): close session 1") {
			t.Errorf("the member that closed it tells %+v", events)
		}
	})
}

// BenchmarkPage is a page over three members with 15,000 sessions each, two of them asked
// over connections, while on each member 100,000 sessions a second are replaced.
func BenchmarkPage(b *testing.B) {
	g := newRig(b, 3)
	storm := time.NewTicker(time.Millisecond)
	defer storm.Stop()
	for _, f := range g.members {
		f.have(15_000)
	}
	go func() {
		for id := uint32(20_000); ; id++ {
			<-storm.C
			for _, f := range g.members {
				f.set(func() {
					for i := range uint32(100) {
						f.sessions[(id*100+i)%15_000].ID = id*100 + i
					}
				})
			}
		}
	}()
	for _, query := range []string{"sort=-bytesIn", "sort=client&limit=1000", "filter=user%3Duser-3&filter=client~.7."} {
		b.Run(fmt.Sprint(query), func(b *testing.B) {
			for b.Loop() {
				var p api.SessionPage
				if g.ask("GET sessions?"+query, &p); p.Total != 45_000 || len(p.Missing) > 0 || len(p.Items) < 100 {
					b.Fatalf("%d of %d, missing %v", len(p.Items), p.Total, p.Missing)
				}
			}
		})
	}
}
