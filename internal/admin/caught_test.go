package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// broken is a gateway with a fault in all that it tells.
type broken struct{}

func (broken) Services() []api.Service { panic("no services") }

// A panic in an answer costs that answer. Whoever asked is told, be it an operator, a probe or
// another member.
func TestPanicIsAnswered(t *testing.T) {
	g := newRig(t, 2, func(g *rig) {
		for _, f := range g.members {
			f.server.o.Services = broken{}
		}
	})
	own := g.members[0].server
	for _, c := range []struct {
		name string
		h    http.Handler
		path string
		want string
	}{
		{"operator", own.api, "/api/v1/services", "no services"},
		{"readiness", own.api, "/ready?verbose", "no services"},
		{"probe", api.Catching(own.o.Panics, own.probes(false)), "/health", "nil pointer"}, // the rig has no Condition
	} {
		r := httptest.NewRequest("GET", c.path, nil)
		r = r.WithContext(access.As(r.Context(), api.Operator{Name: "ann", Role: api.Administrator}))
		rec := httptest.NewRecorder()
		c.h.ServeHTTP(rec, r)
		if text := rec.Body.String(); rec.Code != 500 || !strings.Contains(text, "internal error") || !strings.Contains(text, c.want) || !strings.Contains(text, "kzfast support") {
			t.Errorf("%s: status %d, %s", c.name, rec.Code, text)
		}
	}
	own.o.Services = g.members[0]
	var l api.List[api.Service]
	if code := g.ask("GET services", &l); code != 200 || len(l.Missing) != 1 || !strings.Contains(l.Missing[0].Reason, "no services") {
		t.Errorf("another member's fault: status %d, %+v", code, l.Missing)
	}
}

// A server whose alarms cannot be judged still tells operators what happens.
func TestPanicInTheBackground(t *testing.T) {
	f := &fake{rig: new(rig)}
	f.rig.members = []*fake{f}
	s := New(Options{Members: f, Services: f, Settings: f, Troubles: f}) // alarms go by the Balancer too, which is not there
	defer s.end()
	l := s.news.Subscribe("", nil)
	<-l.Messages
	var self api.Member
	s.remember(time.Now(), &self)
	s.lookAround(t.Context(), time.Now(), &self)
	select {
	case <-l.Messages:
	default:
		t.Error("no news")
	}
}
