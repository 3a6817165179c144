package gateway

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/service/echo"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A house is a configuration with one service, as far as its door is concerned.
type house struct {
	users  string // NAME:PASSWORD:ROLE with blanks between them; "" for a service without a realm
	server bool   // further logins are judged by a server
	role   string // that is required
	pages  string // allowed origins, with blanks between them
	tls    string // ssl.verify-client; "" for a plain accept
}

func (h house) build(t *testing.T) *Gateway {
	t.Helper()
	dir, service, security, accept := t.TempDir(), "", "", "ws://127.0.0.1:8001/s"
	if h.tls != "" {
		accept = "wss://127.0.0.1:8001/s"
		service += "<accept-options><ssl.verify-client>" + h.tls + "</ssl.verify-client></accept-options>"
		security = store(t, "keystore", loopback()) + store(t, "truststore", loopback())
	}
	if h.users != "" {
		people := `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion"><role><name>A</name></role><role><name>B</name></role>`
		for _, u := range strings.Fields(h.users) {
			u := strings.Split(u, ":")
			people += fmt.Sprintf("<user><name>%s</name><password>%s</password><role-name>%s</role-name></user>", u[0], u[1], u[2])
		}
		if err := os.WriteFile(filepath.Join(dir, "users.xml"), []byte(people+"</jaas-config>"), 0o600); err != nil {
			t.Fatal(err)
		}
		need := "<require-valid-user/>"
		if h.role != "" {
			need = "<require-role>" + h.role + "</require-role>"
		}
		service += "<realm-name>r</realm-name><authorization-constraint>" + need + "</authorization-constraint>"
		modules := "<login-module><type>file</type><success>sufficient</success><options><file>" + dir + "/users.xml</file></options></login-module>"
		if h.server {
			modules += "<login-module><type>kz:http</type><success>sufficient</success><options><url>http://127.0.0.1:9/</url></options></login-module>"
		}
		security += "<realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>" + modules + "</login-modules></authentication></realm>"
	}
	for _, page := range strings.Fields(h.pages) {
		service += "<cross-site-constraint><allow-origin>" + page + "</allow-origin></cross-site-constraint>"
	}
	g, err := New(load(t, "<service><name>s</name><accept>"+accept+"</accept><type>echo</type>"+service+"</service><security>"+security+"</security>"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopGateway(t, g) })
	return g
}

// Clients stay exactly if they would still get in, as far as that can be told without them.
func TestReview(t *testing.T) {
	t.Parallel()
	const a, b = "http://a.example.com", "http://b.example.com"
	for name, c := range map[string]struct {
		before, now house
		user, page  string
		want        *reload.Cause
	}{
		"nothing changed":           {before: house{users: "joe:x:A", pages: a}, now: house{users: "joe:x:A", pages: a}, user: "joe", page: a},
		"no page":                   {before: house{pages: a}},
		"page withdrawn":            {before: house{pages: a + " " + b}, now: house{pages: b}, page: a, want: &reload.OriginDenied},
		"other page withdrawn":      {before: house{pages: a + " " + b}, now: house{pages: b}, page: b},
		"own page":                  {before: house{pages: a}, page: "http://127.0.0.1:8001"},
		"page unknown":              {before: house{pages: "*"}, now: house{pages: b}, page: session.OtherOrigin, want: &reload.OriginsChanged},
		"page unknown, all allowed": {before: house{pages: a}, now: house{pages: "*"}, page: session.OtherOrigin},
		"page let in elsewhere":     {before: house{pages: a}, now: house{}, page: b, want: &reload.OriginsChanged},
		"login new":                 {now: house{users: "joe:x:A"}, want: &reload.LoginNeeded},
		"login dropped":             {before: house{users: "joe:x:A"}, user: "joe"},
		"user withdrawn":            {before: house{users: "joe:x:A ann:x:A"}, now: house{users: "joe:x:A"}, user: "ann", want: &reload.UserDenied},
		"other user withdrawn":      {before: house{users: "joe:x:A ann:x:A"}, now: house{users: "joe:x:A"}, user: "joe"},
		"password changed":          {before: house{users: "joe:x:A"}, now: house{users: "joe:y:A"}, user: "joe", want: &reload.LoginChanged},
		"role taken":                {before: house{users: "joe:x:A", role: "A"}, now: house{users: "joe:x:B", role: "A"}, user: "joe", want: &reload.UserDenied},
		"role of no matter":         {before: house{users: "joe:x:A"}, now: house{users: "joe:x:B"}, user: "joe"},
		"role needed":               {before: house{users: "joe:x:A"}, now: house{users: "joe:x:A", role: "B"}, user: "joe", want: &reload.UserDenied},
		"role needed and there":     {before: house{users: "joe:x:A"}, now: house{users: "joe:x:A", role: "A"}, user: "joe"},
		"server's user, new role":   {before: house{users: "joe:x:A", server: true}, now: house{users: "joe:x:A", server: true, role: "A"}, user: "sue", want: &reload.LoginChanged},
		"server's user, new other":  {before: house{users: "joe:x:A", server: true}, now: house{users: "ann:x:A", server: true}, user: "sue"},
		"user may be the server's":  {before: house{users: "joe:x:A", server: true}, now: house{users: "ann:x:A", server: true}, user: "joe", want: &reload.LoginChanged},
		"server withdrawn":          {before: house{users: "joe:x:A", server: true}, now: house{users: "joe:x:A"}, user: "sue", want: &reload.LoginChanged},
		"certificate needed":        {before: house{tls: "optional"}, now: house{tls: "required"}, want: &reload.CertificateNeeded},
		"certificate still needed":  {before: house{tls: "required"}, now: house{tls: "required", pages: a}},
	} {
		t.Run(name, func(t *testing.T) {
			before, now := c.before.build(t), c.now.build(t)
			var s, carried wire.State
			s.Routes = before.services.catalog.DescribeRoutes()
			s.Realms = reload.RealmsOf(before.cfg)
			var b bytes.Buffer
			if err := gob.NewEncoder(&b).Encode(&s); err != nil {
				t.Fatal(err)
			}
			if err := gob.NewDecoder(&b).Decode(&carried); err != nil {
				t.Fatal(err)
			}
			old := &carried.Routes[0]
			change := reload.CompareRules(old.Rules, now.services.catalog.RulesOf(now.services.catalog.ReplacementRoute(old)), carried.Realms, reload.RealmsOf(now.cfg))
			if got := change.CheckSession(&session.Snapshot{User: c.user, Origin: c.page}); got != c.want {
				t.Errorf("%+v, want %+v", got, c.want)
			}
			if name == "nothing changed" && change != nil {
				t.Error("clients are judged again though nothing has changed")
			}
		})
	}
}

// A session-timeout counts from the login, also one that was not there then; without a realm
// there is none.
func TestSessionTimeoutAfterReload(t *testing.T) {
	realm := func(timeout time.Duration) *conf.Service {
		return &conf.Service{Protected: true, Realm: &conf.Realm{SessionTimeout: timeout}}
	}
	for name, c := range map[string]struct {
		before, now *conf.Service
		expires     time.Duration
		left        time.Duration // 10 s after the login; 0: for ever
	}{
		"same":            {realm(time.Minute), realm(time.Minute), 0, 50 * time.Second},
		"new":             {realm(0), realm(time.Minute), 0, 50 * time.Second},
		"shorter":         {realm(time.Hour), realm(time.Minute), 0, 50 * time.Second},
		"over":            {realm(time.Hour), realm(time.Second), 0, time.Second},
		"dropped":         {realm(time.Minute), realm(0), 0, 0},
		"token":           {realm(time.Minute), realm(0), time.Hour, time.Hour},
		"realm withdrawn": {realm(time.Minute), new(conf.Service), time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := &looptest.Loop[session.Transport]{Time: time.Now()}
			w := session.NewWorker(l, 0, 0)
			p := new(looptest.Passage[session.Transport])
			o := session.Request{Principal: "joe"}
			if c.expires > 0 {
				o.Expires = time.Now().Add(c.expires)
			}
			o.Client = new(looptest.Conn)
			w.AcceptStream(&o, &session.Route{Service: (&login.Logins{}).WithTimeout(echo.New(echo.Options{}), c.before)}, session.Raw, new(clientlimit.Claim))
			l.Advance(10 * time.Second)
			var kept *session.Snapshot
			for conversation := range w.All() {
				kept, _ = w.Snapshot(conversation, p)
			}
			next := &looptest.Loop[session.Transport]{Time: l.Time}
			kept.What = looptest.Carried(t, kept.What)
			kept.What.(*session.StreamSnapshot).Continue(session.NewWorker(next, 0, 0), kept,
				&session.Route{Service: (&login.Logins{}).WithTimeout(echo.New(echo.Options{}), c.now)}, p)
			if c.left > 0 {
				next.Advance(c.left - time.Second)
				if p.Conns[0].Closed {
					t.Error("closed too early")
				}
				next.Advance(2 * time.Second)
			} else {
				next.Advance(24 * time.Hour)
			}
			if p.Conns[0].Closed != (c.left > 0) {
				t.Errorf("closed is %v", p.Conns[0].Closed)
			}
		})
	}
}

// Sockets that had a rate forget it.
func TestRateWithdrawn(t *testing.T) {
	g := house{}.build(t)
	restore := func(r wire.Route) *front.Route {
		return g.migration.RestoreRoutes(&wire.State{Routes: []wire.Route{r}}).ForSession(new(session.Snapshot))
	}
	r := wire.Route{Service: "s", Accept: "ws://127.0.0.1:8001/s", Paced: true}
	if next := restore(r); next.Options.Tune == nil {
		t.Error("the rate stays")
	}
	gone := restore(wire.Route{Service: "other", Accept: "ws://127.0.0.1:8001/other"}).Service.(interface{ CloseCause() (wsproto.Code, string) })
	if code, reason := gone.CloseCause(); code != reload.ServiceRemoved.Code || reason != reload.ServiceRemoved.Reason {
		t.Error("a service that is gone says nothing")
	}
}
