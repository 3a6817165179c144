package access

import (
	"context"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// lingerTime is how long a [Console] stays open without a login, to tell a late visitor how to get a new link.
const lingerTime = 5 * time.Minute

// A Console serves the Command Center to one browser, from a process that is no member, so that the page outlasts
// every member. It owns the loopback port and the login, and forwards the browser's requests to an admin socket.
//
//	browser ─▶ loopback port ─▶ login ─▶ admin socket of a member that responds
//
// Its cookies are signed with a key that only this process has. They are worthless to whoever gets the port next.
type Console struct {
	Invitation *api.Invitation // the link, which works once

	members  *localMembers
	browsers *browserListener
}

// ConsoleOptions configures a [Console].
type ConsoleOptions struct {
	Socket  string          // the admin socket of the first member to use
	Sockets func() []string // lists the admin sockets of this host, among which the console finds the other members
	Own     bool            // the link works only for processes of this user
}

// OpenConsole opens a loopback port until ctx ends, or until the login there is over. It fails if the member at
// o.Socket does not respond or cannot serve a console.
func OpenConsole(ctx context.Context, o ConsoleOptions) (*Console, error) {
	members, err := newLocalMembers(ctx, o.Socket, o.Sockets)
	if err != nil {
		return nil, err
	}
	c := &Console{members: members}
	log := slog.New(slog.DiscardHandler) // the members keep the audit log
	c.browsers = newBrowserListener(ctx, New(Options{
		API: http.HandlerFunc(c.serveAPI), Page: http.HandlerFunc(c.servePage), HearLogouts: func(context.Context) {},
		Audit:  record.NewAudit(log, new(record.Journal), func() string { return "" }),
		Logger: log, Panics: &panics.Catcher{Logger: log}, Listeners: new(inherit.Listeners),
	}))
	c.browsers.onLink = members.reportLink
	operator := api.Operator{Name: userName(uint64(os.Getuid())), Role: api.Administrator}
	if c.Invitation, err = c.browsers.invite(operator, o.Own, time.Now()); err != nil {
		return nil, err
	}
	c.browsers.closeAfter(lingerTime)
	return c, nil
}

// Wait returns when the port is closed. Until then, it keeps track of the cluster's members.
func (c *Console) Wait() {
	ctx, cancel := context.WithCancel(c.browsers.ctx)
	defer cancel()
	go c.members.watch(ctx)
	c.browsers.served.Wait()
}

// serveAPI forwards the requests of the browser that has logged in. A logout needs no member.
func (c *Console) serveAPI(rw http.ResponseWriter, r *http.Request) {
	switch {
	case Operator(r.Context()).Role == "":
		api.Refuse(rw, &api.Problem{Status: http.StatusUnauthorized, Title: "log in first", Detail: "run kzfast commandcenter for a link"})
	case r.Method == http.MethodPost && r.URL.Path == "/api/v1/logout":
		done, err := c.browsers.c.Logout(r)
		if err != nil {
			api.Refuse(rw, err)
			return
		}
		c.browsers.closeAfter(lingerTime)
		api.Respond(rw, r, done)
	default:
		if problem := c.members.forward(rw, r); problem != nil {
			api.Refuse(rw, problem)
		}
	}
}

// servePage forwards a request for a file of the page, so that the page is of the same release as the API.
// It needs no login, so its path must not leave the page's folder.
func (c *Console) servePage(rw http.ResponseWriter, r *http.Request) {
	if name := strings.TrimPrefix(r.URL.Path, "/"); changes(r) || name != "" && !fs.ValidPath(name) {
		http.NotFound(rw, r)
		return
	}
	r = r.Clone(r.Context())
	r.URL.RawPath = ""
	if problem := c.members.forward(rw, r); problem != nil {
		rw.Header().Set("Refresh", "2; url=./") // Without a URL, a browser would only scroll to the fragment.
		http.Error(rw, "Command Center: "+problem.Error()+".\nThis page reloads by itself.", problem.Status)
	}
}

// The headers with which a [Console] speaks for a browser at an admin socket.
const (
	browserHeader = "Kz-Browser" // the browser's address
	linkHeader    = "Kz-Link"    // what became of the link that the browser has just opened
	linkAccepted  = "accepted"
	linkRefused   = "refused"
)

// asBrowser returns the operator for a request at the socket that a [Console] has forwarded. It has the rights of a
// login, which are fewer than those of the socket's user o.
func (c *Control) asBrowser(o api.Operator, r *http.Request) api.Operator {
	o.Via, o.From = "login", record.Excerpt(r.Header.Get(browserHeader))
	switch r.Header.Get(linkHeader) {
	case linkAccepted:
		c.o.Audit.LoggedIn(o)
	case linkRefused:
		c.o.Audit.Denied("", o.From, linkRefusal)
	}
	return o
}
