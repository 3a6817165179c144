package demo

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/portowner"
)

// An entrance opens the Command Center without a login: a click in the terminal is enough. It passes
// requests on to the unix socket of whichever member answers, which only this user may open.
//
//	browser ─▶ entrance ─▶ unix socket of a member
type entrance struct {
	uri    string
	server http.Server
}

// openEntrance listens on every address of localhost, so that nobody else can take the place
// of one of them.
func openEntrance(ctx context.Context, sockets []string) (*entrance, error) {
	folder := "/" + strings.ToLower(rand.Text()[:16]) + "/" // other users may see it when a browser is started
	center := passOn(sockets)
	if !portowner.NamesCallers {
		center = firstBrowser(center)
	}
	mux := http.NewServeMux()
	mux.Handle(folder, http.StripPrefix(strings.TrimSuffix(folder, "/"), center))
	e := &entrance{server: http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}}
	list, err := listenLocal(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range list {
		go e.serve(l)
	}
	e.uri = fmt.Sprintf("http://%s:%d%s", publicHost, list[0].Addr().(*net.TCPAddr).Port, folder)
	return e, nil
}

// serve answers until close.
func (e *entrance) serve(l net.Listener) { _ = e.server.Serve(ownClients{l}) }

func (e *entrance) close() { e.server.Close() }

// passOn answers as the Command Center of the first member that can be reached.
func passOn(sockets []string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "member", Path: "/commandcenter/"})
			r.Out.Host = r.In.Host // which tells the member what pages of other sites ask for
		},
		Transport: &http.Transport{
			ResponseHeaderTimeout: 5 * time.Second,
			DialContext: func(ctx context.Context, _, _ string) (c net.Conn, err error) {
				for _, path := range sockets {
					if c, err = new(net.Dialer).DialContext(ctx, "unix", path); err == nil {
						break
					}
				}
				return c, err
			},
		},
		ErrorLog: log.New(io.Discard, "", 0), // a reload ends the page's event stream, which reconnects
		ErrorHandler: func(rw http.ResponseWriter, _ *http.Request, err error) {
			http.Error(rw, "No member responds: "+err.Error()+"\nLoad this page again in a moment.", http.StatusServiceUnavailable)
		},
	}
}

// ownClients turns other users of this machine away, where the system tells who they are.
type ownClients struct{ net.Listener }

func (l ownClients) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		there, here := c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr)
		if uid, ok := portowner.Caller(there.AddrPort(), here.AddrPort()); !ok || uid == uint64(os.Getuid()) {
			return c, nil
		}
		c.Close()
	}
}

// firstBrowser lets in whoever comes first and nobody else: for systems that do not tell whose a
// connection is.
func firstBrowser(next http.Handler) http.Handler {
	const name = "kzfast-demo"
	key := rand.Text()
	var taken atomic.Bool
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		c, err := r.Cookie(name)
		switch {
		case err == nil && subtle.ConstantTimeCompare([]byte(c.Value), []byte(key)) == 1:
		case taken.CompareAndSwap(false, true):
			http.SetCookie(rw, &http.Cookie{Name: name, Value: key, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})
		default:
			http.Error(rw, "This link is already in use by another browser. Continue there, or restart the demo for a new link.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(rw, r)
	})
}

// listenLocal opens one port, any that is free, on all addresses of localhost.
func listenLocal(ctx context.Context) (list []net.Listener, err error) {
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", publicHost)
	if err != nil {
		return nil, err
	}
	for range 10 {
		port := "0"
		for _, ip := range ips {
			var l net.Listener
			if l, err = net.Listen("tcp", net.JoinHostPort(ip.Unmap().String(), port)); err != nil {
				break
			}
			list = append(list, l)
			port = strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
		}
		if err == nil {
			return list, nil
		}
		for _, l := range list {
			l.Close()
		}
		list = nil
	}
	return nil, err
}
