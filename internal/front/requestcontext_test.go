package front

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A prompt is a site that has its answer, in pieces, when the request is complete.
type prompt struct{ asked []string }

func (s *prompt) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	user := v.Request().Principal
	s.asked = append(s.asked, user+string(v.Request().Path))
	return &prompted{loophttp.NopRequestHandler{}, v, fmt.Sprintf("<%s%s>", user, v.Request().Path)}
}

type prompted struct {
	loophttp.NopRequestHandler
	loophttp.RequestContext
	text string
}

func (p *prompted) Body(_ []byte, whole bool) {
	if !whole {
		return
	}
	length := []http1.Field{{Name: []byte("Content-Length"), Value: fmt.Append(nil, len(p.text))}}
	p.Respond(200, []byte("OK"), length, false)
	p.Write([]byte(p.text))
	p.End()
}
func (*prompted) Drained()      {}
func (*prompted) EOF()          {}
func (*prompted) Disconnected() {}

// An askingGuard admits everybody by the name in his credentials, in his own time.
type askingGuard struct{}

func (askingGuard) Check(_ session.Transport, credentials []byte, then func(Login)) (Login, bool) {
	l := Login{Principal: string(credentials)}
	if l.Principal == "" {
		l.Status = 401
	}
	then(l)
	return l, false
}

func (askingGuard) Native() bool { return true }

func pageRoute(s loophttp.Handler, g Authenticator) *Route {
	return &Route{
		Route: session.Route{Accept: "http://localhost:8001/", Path: "/"}, IsHTTPProxy: true, Handler: s, Authenticator: g,
		Origins: &origin.Policy{Accept: "http://localhost:8001", Open: true},
	}
}

const pageHead = "GET /%s HTTP/1.1\r\nHost: localhost:8001\r\n%s\r\n"

// Each request has to show who sends it, whoever has sent the one before: proxies send those of several
// people over one connection.
func TestLoginIsForOneRequest(t *testing.T) {
	w, loop := newTestWorker()
	site := new(prompt)
	c := connect(w, pageRoute(site, askingGuard{}))
	for _, user := range []string{"ann", "joe", ""} {
		lines := ""
		if user != "" {
			lines = "Authorization: " + user + "\r\n"
		}
		c.data(fmt.Appendf(nil, pageHead, user, lines))
		loop.settle()
	}
	if got := strings.Join(site.asked, " "); got != "ann/ann joe/joe" {
		t.Errorf("the site was asked %q", got)
	}
	if got := c.text(); !strings.Contains(got, "HTTP/1.1 401 ") {
		t.Errorf("got %q", got)
	}
}

// A report names few arrivals, and a member with more tells nothing about any redirected client.
func TestOnlyUpgradesArriveAtASite(t *testing.T) {
	w, _ := newTestWorker()
	arrivals, route := 0, pageRoute(new(prompt), nil)
	w.options.Arrived, route.Balanced = func(Client, bool) { arrivals++ }, true
	if connect(w, route).data(fmt.Appendf(nil, pageHead, "", "")); arrivals != 0 {
		t.Error("a plain request counts as an arrival")
	}
	if connect(w, route).data([]byte(upgradeHead)); arrivals != 1 {
		t.Errorf("%d arrivals after one upgrade", arrivals)
	}
}

// A request behind one that is answered as soon as it is complete may have to wait.
func TestRequestBehindAPromptAnswerWaits(t *testing.T) {
	w, loop := newTestWorker()
	site := new(prompt)
	c := connect(w, pageRoute(site, askingGuard{}))
	ask := func(user string) string { return fmt.Sprintf(pageHead, "", "Authorization: "+user+"\r\n") }
	c.data([]byte(ask("ann") + ask("joe") + ask("eve")))
	loop.settle()
	if got := strings.Join(site.asked, " "); got != "ann/ joe/ eve/" {
		t.Errorf("the site was asked %q", got)
	}
}

// A client whom we do not let send is not late.
func TestTimeForContentStandsStill(t *testing.T) {
	w, _ := newTestWorker()
	site := new(slowReader)
	c := connect(w, pageRoute(site, nil))
	c.data([]byte("PUT / HTTP/1.1\r\nHost: localhost:8001\r\nContent-Length: 9\r\n\r\nabc"))
	if !c.paused || c.timeout != 0 {
		t.Errorf("paused: %v, ends in %v", c.paused, c.timeout)
	}
	site.visit.Resume()
	if c.paused || c.timeout != BodyTimeout {
		t.Errorf("behind that, paused: %v, ends in %v", c.paused, c.timeout)
	}
}

// A slowReader takes a piece of content at a time.
type slowReader struct {
	loophttp.NopRequestHandler
	visit loophttp.RequestContext
}

func (s *slowReader) Serve(v loophttp.RequestContext) loophttp.RequestHandler { s.visit = v; return s }
func (s *slowReader) Body([]byte, bool)                                       { s.visit.Pause() }
func (*slowReader) Drained()                                                  {}
func (*slowReader) EOF()                                                      {}
func (*slowReader) Disconnected()                                             {}

// A client that has said all it will gets its answer and the end of the connection, also if the request had to
// begin anew.
func TestAgainForAClientThatHasSaidAll(t *testing.T) {
	w, _ := newTestWorker()
	site := new(slowReader)
	c := connect(w, pageRoute(site, nil))
	c.data(fmt.Appendf(nil, pageHead, "", ""))
	c.handler.EOF()
	if !site.visit.Retry() {
		t.Fatal("it does not begin anew")
	}
	site.visit.Reply().Fail(502, "")
	site.visit.SendReply()
	if !c.closed {
		t.Errorf("the connection stays behind %q", c.text())
	}
}

// Closing all that a service has leaves alone who comes meanwhile, for another one.
func TestCloseAllLeavesNewRequestsAlone(t *testing.T) {
	w, loop := newTestWorker()
	sites := []*slowReader{new(slowReader), new(slowReader), new(slowReader)}
	var clients []*tape
	ask := func(i int) {
		c := connect(w, pageRoute(sites[i], nil))
		c.data(fmt.Appendf(nil, pageHead, "", ""))
		clients = append(clients, c)
	}
	ask(0)
	ask(1)
	closing := make(map[*session.Route]bool)
	for c := range w.All() {
		closing[c.Route()] = true
	}
	session.CloseMatching([]*session.Worker{w.Worker}, 1001, func(_ *session.Worker, c session.Session) bool { return closing[c.Route()] })
	sites[1].visit.Reply().Fail(502, "")
	sites[1].visit.SendReply()
	ask(2)
	loop.settle()
	if !clients[0].aborted || clients[1].aborted || clients[2].aborted {
		t.Errorf("closed: %v, %v, %v; want the first alone", clients[0].aborted, clients[1].aborted, clients[2].aborted)
	}
}
