package login

import (
	"context"
	"encoding/base64"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/service/echo"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A people is a login server that knows everybody but those who were removed.
type people struct {
	asked   atomic.Int64
	removed sync.Map
}

// RoundTrip implements [http.RoundTripper].
func (p *people) RoundTrip(r *http.Request) (*http.Response, error) {
	p.asked.Add(1)
	user, _, _ := r.BasicAuth()
	a := &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Remote-User": {user}, "Remote-Groups": {"TRADER"}}, Body: http.NoBody}
	if _, removed := p.removed.Load(user); removed {
		a.StatusCode = http.StatusUnauthorized
	}
	return a, nil
}

// A desk lets clients in at one member.
type desk struct {
	id      string
	other   *desk
	clients *Cache
	guard   *guard
	service session.Service
	loop    *looptest.Loop[session.Transport]
	worker  *session.Worker
}

func newDesk(t *testing.T, id string, p *people, timeout time.Duration) *desk {
	d := &desk{id: id, clients: NewCache(slog.New(slog.DiscardHandler), [][]byte{[]byte("0123456789abcdef")}), loop: &looptest.Loop[session.Transport]{Time: time.Now(), Posted: make(chan func(), 8)}}
	r := &realm{
		loginCounts: new(loginCounts),
		Realm:       auth.Realm{Modules: []auth.Module{{Login: &auth.Remote{URL: "http://people/", Client: &http.Client{Transport: p}}}}}, identity: "people", ctx: t.Context(), atOnce: auth.AtOnce(t.Context()),
		queue: make(chan struct{}, 1), asking: newLoginLimiter(1), down: outage.New(slog.New(slog.DiscardHandler), "people"),
	}
	t.Cleanup(r.end)
	d.guard = &guard{realm: r, clients: d.clients, Timeout: timeout}
	d.worker = session.NewWorker(d.loop, 0, 0)
	d.service = (&Logins{Clients: d.clients}).WithTimeout(echo.New(echo.Options{}), &conf.Service{Protected: true, Realm: &conf.Realm{SessionTimeout: timeout}})
	return d
}

func (d *desk) Members() []cluster.Member {
	return []cluster.Member{{ID: d.id, Self: true}, {ID: d.other.id, Writes: "\x01"}}
}

func (d *desk) Tell(_ string, b []byte) error {
	d.other.clients.HandleEvent(cluster.Event{Kind: cluster.Told, Member: cluster.Member{ID: d.id}, Advert: b})
	return nil
}

// enter opens a conversation of a user; at once reports whether nobody had to be asked.
func (d *desk) enter(user string) (c *looptest.Conn, l front.Login, atOnce bool) {
	c = new(looptest.Conn)
	shown := []byte("Basic " + base64.StdEncoding.EncodeToString([]byte(user+":secret")))
	answer := make(chan front.Login, 1)
	if l, atOnce = d.guard.Check(c, shown, func(l front.Login) { answer <- l }); !atOnce {
		l = <-answer
	}
	if l.Status == 0 {
		d.worker.AcceptStream(&session.Request{Client: c, Principal: l.Principal, Expires: l.Expires, Ticket: l.Ticket}, &session.Route{Service: d.service}, session.Raw, new(clientlimit.Claim))
	}
	return c, l, atOnce
}

func TestClientsOfALostMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(people)
		one, two := newDesk(t, "tcp://10.0.0.1:1", p, time.Hour), newDesk(t, "tcp://10.0.0.2:1", p, time.Hour)
		one.other, two.other = two, one
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go one.clients.Run(ctx, one)
		for _, user := range []string{"joe", "ann", "left"} {
			c, l, _ := one.enter(user)
			if l.Status != 0 {
				t.Fatalf("%s is refused: %+v", user, l)
			}
			if user == "left" {
				c.Lose()
			}
		}
		time.Sleep(time.Second)
		if _, _, atOnce := two.enter("joe"); atOnce {
			t.Error("while its member lives, somebody who shows the same as a client of it is believed")
		}
		two.clients.HandleEvent(cluster.Event{Kind: cluster.LinkDown, Member: cluster.Member{ID: one.id}})
		asked := p.asked.Load()
		joe, l, atOnce := two.enter("joe")
		ann, _, _ := two.enter("ann")
		if !atOnce || p.asked.Load() != asked || l.Principal != "joe" || len(l.Roles) != 1 || time.Until(l.Expires) > time.Hour {
			t.Errorf("the server was asked %d times for two clients; joe got %+v", p.asked.Load()-asked, l)
		}
		for _, user := range []string{"left", "stranger"} {
			if _, _, atOnce := two.enter(user); atOnce {
				t.Errorf("%s is believed", user)
			}
		}
		p.removed.Store("ann", true)
		for range 3 { // both are asked for at the same time, for which this realm has no room
			two.loop.Advance(GracePeriod)
			synctest.Wait()
			for len(two.loop.Posted) > 0 {
				(<-two.loop.Posted)()
			}
		}
		if joe.Closed || !ann.Closed {
			t.Errorf("after %v the client of joe is closed: %v, that of ann, whom the server has removed: %v", GracePeriod, joe.Closed, ann.Closed)
		}
		two.loop.Advance(time.Hour)
		if !joe.Closed {
			t.Error("a login does not end with the time that it had at the lost member")
		}
	})
}

// Somebody who guesses a user's password holds up the check of that user's session, and does not end it.
func TestThrottledCheckKeepsBelievedClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(people)
		one, two := newDesk(t, "tcp://10.0.0.1:1", p, time.Hour), newDesk(t, "tcp://10.0.0.2:1", p, time.Hour)
		one.other, two.other = two, one
		two.guard.realm.Failures = &auth.Failures{OfUser: 1}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go one.clients.Run(ctx, one)
		one.enter("joe")
		time.Sleep(time.Second)
		two.clients.HandleEvent(cluster.Event{Kind: cluster.LinkDown, Member: cluster.Member{ID: one.id}})
		joe, _, _ := two.enter("joe")

		guess := []byte("Basic " + base64.StdEncoding.EncodeToString([]byte("joe:guess")))
		p.removed.Store("joe", true)
		guesser := auth.Client{Addr: front.ClientOf(joe.RemoteAddr())}
		two.guard.realm.check(guesser, guess, nil)
		p.removed.Delete("joe")
		if res := two.guard.realm.check(guesser, guess, nil); res.Status != auth.Limited {
			t.Fatalf("the second guess gets %+v", res)
		}
		two.loop.Advance(GracePeriod)
		synctest.Wait()
		if len(two.loop.Posted) == 0 {
			t.Fatal("the login was not checked")
		}
		(<-two.loop.Posted)()
		if joe.Closed {
			t.Error("the client is closed although its login was not refused")
		}
	})
}
