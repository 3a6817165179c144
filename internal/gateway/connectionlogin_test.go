package gateway

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A loginRig is a gateway with one loop, whose backend serves everybody as the user who has logged in on the connection.
type loginRig struct {
	*reloading
	at, backend string
	hasFailed   atomic.Bool
	release     chan struct{} // ends the response to /hold
	ann         *http.Client
}

type connectionUser struct{}

func newLoginRig(t *testing.T) *loginRig {
	r := &loginRig{at: localAddr(t), release: make(chan struct{}), ann: &http.Client{Transport: new(http.Transport), Timeout: patience}}
	s := freeport.NewUnstartedServer(t, r)
	s.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, connectionUser{}, new(string))
	}
	s.Start()
	t.Cleanup(s.Close)
	t.Cleanup(func() { r.ann.CloseIdleConnections() })
	r.backend = s.URL + "/"
	return r
}

func (r *loginRig) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	user := req.Context().Value(connectionUser{}).(*string)
	if name, ok := strings.CutPrefix(req.Header.Get("Authorization"), "Negotiate "); ok {
		*user = name
	}
	switch req.URL.Path {
	case "/hold":
		select {
		case <-r.release:
		case <-req.Context().Done():
		}
	case "/moved":
		w.Header().Set("Location", "/")
		w.WriteHeader(http.StatusFound)
	case "/lost":
		if !r.hasFailed.Swap(true) {
			panic(http.ErrAbortHandler)
		}
	}
	_, _ = io.WriteString(w, *user)
}

const oneLoop = "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>"

func (r *loginRig) config(connect, more string) string {
	return oneLoop + serviceXML("app", "http.proxy", "http://"+r.at+"/", "<connect>"+connect+"</connect>"+more)
}

// servedAs returns the user as whom the backend has served the request, or an error's text.
func (r *loginRig) servedAs(c *http.Client, path, login string) string {
	req := testkit.Must(http.NewRequest(http.MethodGet, "http://"+r.at+path, nil))
	if login != "" {
		req.Header.Set("Authorization", "Negotiate "+login)
	}
	resp, err := c.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	user, _ := io.ReadAll(resp.Body)
	return string(user)
}

func (r *loginRig) stranger(path string) string {
	c := &http.Client{Transport: new(http.Transport), Timeout: patience}
	defer c.CloseIdleConnections()
	return r.servedAs(c, path, "")
}

// logInQueued has ann's request wait behind a stranger's, until meanwhile has returned.
func (r *loginRig) logInQueued(meanwhile func()) string {
	held, served := make(chan string), make(chan string)
	go func() { held <- r.stranger("/hold") }()
	eventually(r.t, "the slot is taken", func() bool { return appPool(r.Gateway).Usage().Slots == 1 })
	go func() { served <- r.servedAs(r.ann, "/", "ann") }()
	eventually(r.t, "ann waits", func() bool { return appPool(r.Gateway).Waiting() == 1 })
	meanwhile()
	close(r.release)
	<-held
	return <-served
}

func TestLoggedInConnectionIsPrivateOnEveryPath(t *testing.T) {
	t.Parallel()
	const oneSlot = "<properties><kz:connect.maximum>1</kz:connect.maximum></properties>"
	for name, path := range map[string]struct {
		logIn      func(*testing.T, *loginRig) (servedAs string)
		losesLogin bool // ann's next request has to log in again
	}{
		"an idle connection": {logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config(r.backend, ""))
			r.stranger("/")
			return r.servedAs(r.ann, "/", "ann")
		}},
		"the wait queue": {logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config(r.backend, oneSlot))
			return r.logInQueued(func() {})
		}},
		"a reload to another backend": {logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config(r.backend, oneSlot))
			return r.logInQueued(func() { r.reload(r.config(r.backend+"v2/", oneSlot)) })
		}},
		"a retry": {logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config(r.backend, ""))
			r.stranger("/")
			return r.servedAs(r.ann, "/lost", "ann")
		}},
		"a second dial": {logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config("http://"+localAddr(t)+"/", "<connect>"+r.backend+"</connect>"))
			return r.servedAs(r.ann, "/", "ann")
		}},
		"a tunnel": {logIn: func(t *testing.T, r *loginRig) string {
			const name = "http://office.internal:8000/"
			option := "<kz:reverse>tcp://" + localAddr(t) + "</kz:reverse>"
			r.reloading = startReloading(t, r.config(name, "<connect-options>"+option+anyInnerGateway+"</connect-options>"))
			start(t, oneLoop+serviceXML("inner", "http.proxy", name, "<connect>"+r.backend+"</connect><accept-options>"+option+"</accept-options>"))
			eventually(t, "the tunnel is up", func() bool { return r.stranger("/") == "" })
			return r.servedAs(r.ann, "/", "ann")
		}},
		"a redirect": {losesLogin: true, logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config(r.backend, "<connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options>"))
			return r.servedAs(r.ann, "/moved", "ann")
		}},
		"an HTTP/2 client": {losesLogin: true, logIn: func(t *testing.T, r *loginRig) string {
			r.reloading = startReloading(t, r.config(r.backend, "<accept-options>"+cleartextHTTP2+"</accept-options>"))
			transport := &http.Transport{Protocols: new(http.Protocols)}
			transport.Protocols.SetUnencryptedHTTP2(true)
			r.ann.Transport = transport
			return r.servedAs(r.ann, "/", "ann")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newLoginRig(t)
			got := fmt.Sprintf("%q", []string{path.logIn(t, r), r.stranger("/"), r.stranger("/"), r.servedAs(r.ann, "/", "")})
			want := `["ann" "" "" "ann"]`
			if path.losesLogin {
				want = `["ann" "" "" ""]`
			}
			if got != want {
				t.Errorf("ann, two strangers and ann again are served as %s, want %s", got, want)
			}
		})
	}
}

// What counts is the head that the backend gets, and not the one that the client has sent.
func TestPrivacyFollowsTheForwardedHead(t *testing.T) {
	t.Parallel()
	for edit, want := range map[string]int64{
		"<kz:request.header.set>Authorization: Negotiate ann</kz:request.header.set>": 2,
		"<kz:request.header.remove>Authorization</kz:request.header.remove>":          1,
	} {
		r, login := newLoginRig(t), ""
		r.reloading = startReloading(t, r.config(r.backend, "<properties>"+edit+"</properties>"))
		if want == 1 {
			login = "ann"
		}
		r.servedAs(r.ann, "/", login)
		r.stranger("/")
		if dials := appPool(r.Gateway).Backends()[0].Summary().Connects[0]; int64(dials) != want {
			t.Errorf("%s: %d connections, want %d", edit, dials, want)
		}
	}
}
