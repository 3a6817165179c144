package access

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"path"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// Users are those who have passwords.
type Users interface {
	// Login gives the role of a user, "" when he is no operator, and what he is called, which may
	// differ from name as a directory takes "ANN" for "ann". The error is
	// [ErrPassword], [ErrLimited], or why nobody can tell at the moment. It takes as long
	// as the server that is asked, and is safe for any goroutine.
	Login(name, password string, client netip.Addr) (who string, role api.Role, err error)

	// Account returns a digest of everything in the configuration on which the login of a user depends, such as the
	// password and roles in a user file. A login ends when it changes. ok is false if the configuration rules out that
	// the user has the role. Account asks no server, and is safe for any goroutine.
	Account(who string, role api.Role) (digest string, ok bool)
}

// What [Users] answer besides roles.
var (
	ErrPassword = errors.New("wrong name or password")
	ErrLimited  = errors.New("too many logins have failed")
)

// So many logins are checked at the same time, in all and of one client. A client that sends many while the
// login server is slow does not keep the others out.
const (
	maxLogins         = 256
	maxLoginsOfClient = 8
)

// maxNameBytes bounds names and passwords.
const maxNameBytes = 256

// Login is the endpoint at which a browser sends a name and a password.
func (c *Control) Login(r *http.Request) (any, error) {
	e := entryIn(r.Context())
	if e.at == nil || e.at.kind == socketListener {
		return nil, &api.Problem{Status: http.StatusConflict, Title: "no login is needed here"}
	}
	users := c.rules.Load().users
	if users == nil {
		return nil, &api.Problem{Status: http.StatusForbidden, Title: "no operator has a password", Detail: "set a realm in <kz:admin.realm>, or run kzfast commandcenter on the gateway's machine"}
	}
	var given struct{ User, Password string }
	if err := json.NewDecoder(r.Body).Decode(&given); err != nil || len(given.User) > maxNameBytes || len(given.Password) > maxNameBytes {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: `send {"user": "...", "password": "..."}`}
	}
	client, _ := netip.ParseAddrPort(r.RemoteAddr)
	leave, ok := c.logins.take(client.Addr())
	if !ok {
		return nil, c.refuseLogin(given.User, r, ErrLimited)
	}
	defer leave()
	who, role, err := users.Login(given.User, given.Password, client.Addr())
	if err == nil && role == "" {
		err = errNoOperator
	}
	if err != nil {
		return nil, c.refuseLogin(given.User, r, err)
	}
	o := api.Operator{Name: who, Role: role, Via: "login", From: r.RemoteAddr}
	p := c.passes.open(who, role, time.Now())
	p.account, _ = users.Account(who, role)
	cookies, err := e.cookies(c.passes, p)
	if err != nil {
		return nil, err
	}
	c.o.Audit.LoggedIn(o)
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		cookies.set(rw)
		api.WriteJSON(rw, http.StatusOK, "application/json", o)
	}), nil
}

var errNoOperator = errors.New("the user has no operator role")

// refuseLogin records a login that failed and gives its answer.
func (c *Control) refuseLogin(name string, r *http.Request, err error) error {
	c.o.Audit.Denied(record.Excerpt(name), r.RemoteAddr, err.Error())
	switch {
	case errors.Is(err, ErrPassword):
		return &api.Problem{Status: http.StatusUnauthorized, Title: err.Error()}
	case errors.Is(err, errNoOperator):
		return &api.Problem{Status: http.StatusForbidden, Title: err.Error(), Detail: "see <kz:admin.role> and <kz:viewer.role>"}
	case errors.Is(err, ErrLimited):
		return &api.Problem{Status: http.StatusTooManyRequests, Title: err.Error(), Detail: "wait a minute, or run kzfast commandcenter on the gateway's machine"}
	}
	return &api.Problem{Status: http.StatusServiceUnavailable, Title: "the authentication server is unreachable"}
}

// Logout is the endpoint that ends a login on all members.
func (c *Control) Logout(r *http.Request) (any, error) {
	e := entryIn(r.Context())
	if e.pass.id == "" {
		return api.Done{Text: "nobody was logged in"}, nil
	}
	c.passes.end(e.pass, time.Now())
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		defer c.open.endForbidden()
		rw.Header().Del("Set-Cookie") // of a renewal
		for _, signer := range c.passes.signers {
			gone := e.cookie(signer.cookie, "")
			gone.MaxAge = -1
			http.SetCookie(rw, gone)
		}
		api.WriteJSON(rw, http.StatusOK, "application/json", api.Done{Text: "logged out"})
	}), nil
}

// cookies have a pass, one for each key. They end with the browser, or with the pass.
type cookies []*http.Cookie

func (list cookies) set(rw http.ResponseWriter) {
	for _, c := range list {
		http.SetCookie(rw, c)
	}
}

func (e entry) cookies(o *passes, p pass) (list cookies, err error) {
	for _, s := range o.signers {
		text, err := s.sign(p)
		if err != nil {
			return nil, err
		}
		list = append(list, e.cookie(s.cookie, text))
	}
	return list, nil
}

// cookie has no path where a proxy may have put another one before ours: the browser then takes that of the
// API as it sees it.
func (e entry) cookie(name, text string) *http.Cookie {
	folder := ""
	if e.at.kind == invitedListener || e.folder == "/" {
		folder = e.folder
	}
	return &http.Cookie{
		Name: name, Value: text, Path: folder, HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: e.at.tls,
	}
}

// renew gives a browser a new pass when the old one has been used for a while. Its cookie replaces the old one
// if the answer comes from the same folder as that of the login.
func (l *listener) renew(rw http.ResponseWriter, r *http.Request, e entry) {
	p := e.pass.renewed(time.Now())
	if p.until.Sub(e.pass.until) < passRenewal || path.Dir(r.URL.Path) != "/api/v1" {
		return
	}
	if cookies, err := e.cookies(l.c.passes, p); err == nil {
		cookies.set(rw)
	}
}
