package access

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// A listener is one of the ways by which operators reach the endpoints.
type listener struct {
	c        *Control
	kind     listenerKind
	tls      bool             // browsers speak TLS with it
	browsers *browserListener // of a socket, and of those who were invited there
	http.Handler
}

type listenerKind int

const (
	socketListener  listenerKind = iota // a unix socket: whoever may open it is administrator
	addressListener                     // an address of its own
	invitedListener                     // a loopback address for browsers that were invited at the socket
	serviceListener                     // a folder of a service that clients reach
)

// pageFolder is where the Command Center lies at all listeners but services.
const pageFolder = "/commandcenter/"

func (c *Control) newListener(kind listenerKind) *listener {
	l := &listener{c: c, kind: kind}
	mux := http.NewServeMux()
	mux.Handle(pageFolder, l.center(pageFolder))
	mux.Handle("/", l.admit("/", c.o.API))
	mux.Handle("/{$}", goTo(strings.TrimPrefix(pageFolder, "/")))
	mux.Handle(strings.TrimSuffix(pageFolder, "/"), goTo(strings.TrimPrefix(pageFolder, "/")))
	l.Handler = mux
	return l
}

// goTo sends a browser to an address that is relative to its own: a proxy may have put another path before it.
func goTo(where string) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Location", where)
		rw.WriteHeader(http.StatusSeeOther)
	})
}

// A Socket is an admin socket that is being served.
type Socket struct {
	// Wait returns when the socket is closed and its requests have ended.
	Wait func()
	// Restore puts the socket back if its file or folder has been removed, and reports whether it had to. It fails with
	// [ErrBusy] if another process has taken the path. Open connections are not affected.
	Restore func() (reopened bool, err error)
}

// ServeSocket answers whoever may open the unix socket at path, until ctx ends: those are
// administrators. Only the user of this process may, and root.
func (c *Control) ServeSocket(ctx context.Context, path string) (*Socket, error) {
	socket, err := listenSocket(path, c.o.Listeners)
	if err != nil {
		return nil, fmt.Errorf("admin socket %s: %w", path, err)
	}
	l := c.newListener(socketListener)
	l.browsers = newBrowserListener(ctx, c)
	c.browsers.Store(l.browsers)
	l.browsers.resume(&c.o.Before.Invitations)
	served := c.serve(ctx, socket, nil, l)
	wait := func() {
		served()
		l.browsers.served.Wait()
	}
	return &Socket{Wait: wait, Restore: socket.restore}, nil
}

// Serve answers operators at an address until ctx ends. They speak TLS if secure is not nil, and
// need a login.
func (c *Control) Serve(ctx context.Context, at net.Listener, secure *tls.Config) (wait func()) {
	return c.serve(ctx, guard(at), secure, c.AtAddress(secure != nil))
}

// AtAddress answers what comes to an address of its own. secure says that clients speak TLS.
func (c *Control) AtAddress(secure bool) http.Handler {
	l := c.newListener(addressListener)
	l.tls = secure
	return l
}

// Folder answers below a folder of a service that clients reach: with the page, and with
// the API below api/v1/. It lets nobody in without a login. secure says that clients speak
// TLS.
func (c *Control) Folder(folder string, secure bool) http.Handler {
	l := &listener{c: c, kind: serviceListener, tls: secure}
	folder = "/" + strings.Trim(folder, "/") + "/"
	if folder == "//" {
		folder = "/"
	}
	center := l.center(folder)
	l.Handler = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, folder) { // the folder without its slash
			goTo(path.Base(folder)+"/").ServeHTTP(rw, r)
			return
		}
		center.ServeHTTP(rw, r)
	})
	return api.Catching(c.o.Panics, l)
}

// center has the Command Center, and the API below it, in a folder as browsers see it.
func (l *listener) center(folder string) http.Handler {
	endpoints := l.admit(folder, l.c.o.API)
	return http.StripPrefix(strings.TrimSuffix(folder, "/"), http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/api/"):
			endpoints.ServeHTTP(rw, r)
		case l.kind == invitedListener && r.URL.Path == "/" && r.URL.Query().Has("token"):
			l.welcome(rw, r, folder)
		case r.URL.Path == "/html/commandcenter.html": // bookmarks of KAAZING Gateway's page
			goTo("../").ServeHTTP(rw, r)
		default:
			l.c.o.Page.ServeHTTP(rw, r)
		}
	}))
}

// securityHeaders are in every response.
var securityHeaders = map[string]string{
	"Content-Security-Policy":      "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; object-src 'none'",
	"X-Content-Type-Options":       "nosniff",
	"Referrer-Policy":              "no-referrer",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Cross-Origin-Opener-Policy":   "same-origin",
}

// ServeHTTP implements [http.Handler].
func (l *listener) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	awaitBody(rw, r)
	for name, value := range securityHeaders {
		rw.Header().Set(name, value)
	}
	if !l.knows(r.Host) {
		host := record.Excerpt(r.Host)
		l.c.o.Audit.Denied("", r.RemoteAddr, "unknown host "+host)
		api.Refuse(rw, &api.Problem{
			Status: http.StatusForbidden, Title: "this gateway is not known as " + host,
			Detail: "use its IP address, or add the host to <kz:admin.hosts>",
		})
		return
	}
	l.Handler.ServeHTTP(rw, r)
}

// knows reports whether the Host header is ours. Any other name may be that of a foreign
// site that has its visitors' browsers ask us, by telling them our address for its name.
func (l *listener) knows(host string) bool {
	name := hostname(host)
	_, err := netip.ParseAddr(name)
	return err == nil || name == "" || name == "localhost" || slices.Contains(l.c.rules.Load().hosts, name) ||
		l.kind == socketListener && !strings.Contains(name, ".") // programs at the socket call it anything
}

// hostname is the name or address in a Host header.
func hostname(host string) string {
	if i := strings.LastIndexByte(host, ':'); i >= 0 && !strings.HasSuffix(host, "]") {
		host = host[:i]
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}
