//go:build linux

package resume

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// sessions lists those of the first member, which owns every session here, that match a filter.
func (s *site) sessions(filter string) []api.Session {
	var page api.SessionPage
	operator := harness.Operator{Client: s.Members[0].AdminSocket(), T: s.t, Base: "http://member/api/v1/"}
	operator.Request("GET sessions?filter="+url.QueryEscape(filter), &page)
	return page.Items
}

func TestOperatorsSeeWhoIsAbsent(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("http.proxy", "http", backend.TwoEvents(t, s.Network+".201"), "", "")
	if table, _ := s.Members[0].Operates("sessions"); strings.Contains(table, "ABSENT") {
		t.Errorf("the table has changed although nobody is absent:\n%s", table)
	}
	target := "http://" + s.network.addr + "/"
	first := backend.FirstEvent(t, target, "", "")
	if !harness.Holds(harness.Patience, func() bool { return len(s.sessions("absent?")) == 1 }) {
		t.Fatalf("the API lists no absent client among %+v", s.sessions("id?"))
	}
	s.Members[0].WantSaid("sessions absent?", "ABSENT", "1 of 1 that match")
	s.Members[0].WantSaid("sessions --format json", `"absentSince"`)
	if list := s.sessions("absent>1h"); len(list) > 0 {
		t.Errorf("absent for an hour: %+v", list)
	}
	if absent, kept := s.metric("gateway_resumable_absent", ""), s.metric("gateway_resumable_kept_bytes", ""); absent != 1 || kept == 0 {
		t.Errorf("the metrics have %v absent sessions with %v bytes", absent, kept)
	}

	if next := backend.FirstEvent(t, target, "Last-Event-ID", first.ID); next.Data != "two" {
		t.Errorf("the return got %+v", next)
	}
	harness.Eventually(t, harness.Patience, func() bool {
		return s.returns("resumed") == 1 && s.metric("gateway_resumable_gap_seconds_count", "") == 1
	}, "the metrics lack the return or its gap")
}

func TestNoSecretReachesALogOrTheAPI(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"text", "json"} {
		t.Run(format, func(t *testing.T) {
			s := newSite(t)
			s.start("http.proxy", "http", backend.TwoEvents(t, s.Network+".201"), "",
				"<kz:gateway>"+harness.Elements("kz:access.log", filepath.Join(s.Dir, "access-{ip}.log"), "kz:access.log.format", format)+"</kz:gateway>")
			for _, m := range s.Members {
				if said, status := m.Operates("loglevel", "debug"); status != 0 {
					t.Fatal(said)
				}
			}
			secrets := s.returnInEveryWay()
			told := make(map[string]string)
			for _, command := range []string{"sessions", "sessions --closed", "events", "logs", "alarms"} {
				var status int
				if told[command], status = s.Members[0].Operates(append(strings.Fields(command), "--format", "json")...); status != 0 {
					t.Errorf("%s: %s", command, told[command])
				}
			}
			for _, m := range s.Members {
				var access []byte
				harness.Eventually(t, harness.Patience, func() bool {
					access, _ = os.ReadFile(filepath.Join(s.Dir, "access-"+m.IP+".log")) // it may not exist yet
					return strings.Contains(string(access), "/last")
				}, "the access log of %s lacks the last request", m.Name)
				told["the access log of "+m.Name], told["the log of "+m.Name] = string(access), m.Text(0)
			}
			for where, text := range told {
				for _, secret := range secrets {
					if strings.Contains(text, secret) {
						t.Errorf("%s has the secret %s:\n%s", where, secret, text)
					}
				}
			}
		})
	}
}

// returnInEveryWay resumes streams at both members, ends with a request for /last at each, and returns the secrets.
func (s *site) returnInEveryWay() []string {
	target := "http://" + s.network.addr + "/"
	eventID := backend.FirstEvent(s.t, target, "", "").ID
	byEvents := strings.Split(eventID, ".")                                                                     // kz.ID.SECRET.COUNT
	byBytes := strings.Fields(backend.FirstEvent(s.t, target, "Kz-Session", "stream").Header.Get("Kz-Session")) // ID SECRET GRACE
	if len(byEvents) != 4 || len(byBytes) != 3 {
		s.t.Fatalf("the streams are not resumable: %q, %q", byEvents, byBytes)
	}
	unknown := "kz." + strings.Repeat("A", len(byEvents[1])) + "." + byEvents[2] + ".1"
	for _, m := range s.Members {
		s.network.leadTo(m)
		for _, c := range []struct{ rest, name, value, want string }{
			{name: "Last-Event-ID", value: eventID},
			{rest: "?lastEventId=" + eventID}, // as polyfills send it
			{rest: "?a=1&evs_last_event_id=" + eventID},
			{rest: "?.kresume=" + byBytes[0], name: "Kz-Session", value: fmt.Sprint(byBytes[1], " ", len("data: one\n\n"))},
			{rest: "?lastEventId=" + unknown, want: "one"},
			{rest: "last", want: "one"},
		} {
			if got := backend.FirstEvent(s.t, target+c.rest, c.name, c.value); got.Data != cmp.Or(c.want, "two") {
				s.t.Errorf("%s, %+v: got %+v", m.Name, c, got)
			}
		}
	}
	for _, m := range s.Members { // a stream gets its line in the access log when it ends
		m.Operates("kick", "--yes", "service=app")
	}
	return []string{byEvents[2], byBytes[1]}
}
