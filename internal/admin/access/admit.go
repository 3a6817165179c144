package access

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// An entry is what a listener knows of a request besides the operator.
type entry struct {
	at     *listener
	folder string // below which the browser sees the API, for the path of its cookie
	pass   pass   // the zero pass without a cookie

	allowed func() bool // whether the operator still has the rights that he has now; nil: always
}

type entryKey struct{}

func entryIn(ctx context.Context) entry {
	e, _ := ctx.Value(entryKey{}).(entry)
	return e
}

// admit finds out who asks before next answers. It lets nobody act in an operator's name:
// neither pages of other sites nor forms in his browser.
func (l *listener) admit(folder string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		e := entry{at: l, folder: folder}
		l.announceLogin(rw)
		o, err := l.identify(r, &e)
		op := "read"
		if changes(r) {
			op = "change"
		}
		w := &statusWriter{ResponseWriter: rw, status: http.StatusOK}
		answered := l.c.o.Audit.Asked(kindOf(o), op)
		defer func() { answered(w.status) }()
		if err == nil {
			err = proper(r, o)
		}
		if err == nil {
			err = takeBody(rw, r)
		}
		if err != nil {
			api.Refuse(w, err)
			return
		}
		ctx, cancel := context.WithCancel(As(context.WithValue(r.Context(), entryKey{}, e), o))
		defer cancel()
		if e.allowed != nil {
			defer l.c.open.enter(e.allowed, cancel)()
			if !e.allowed() { // The body may have taken until after a reload.
				api.Refuse(w, &api.Problem{Status: http.StatusUnauthorized, Title: "the login has ended"})
				return
			}
		}
		if e.pass.id != "" {
			ctx, cancel = context.WithDeadline(ctx, e.pass.lastCall(time.Now()))
			defer cancel()
			l.renew(w, r, e)
			if l.kind == invitedListener {
				l.browsers.closeAfter(invitedTime)
			}
		}
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// announceLogin tells the page when a password form would be of no use here.
func (l *listener) announceLogin(rw http.ResponseWriter) {
	switch {
	case l.kind == invitedListener:
		rw.Header().Set("Kz-Login", "link")
	case l.kind != socketListener && l.c.rules.Load().users == nil:
		rw.Header().Set("Kz-Login", "none")
	}
}

// changes reports whether a request may change something.
func changes(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

// kindOf is the label of an operator in metrics.
func kindOf(o api.Operator) string {
	if o.Via == "login" {
		return "ui"
	}
	return "api"
}

// identify tells who asks; the zero [api.Operator] has not logged in. A wrong token is refused even if the
// request has a good cookie, so that the program learns of it.
func (l *listener) identify(r *http.Request, e *entry) (o api.Operator, err error) {
	if l.kind == socketListener {
		name, _ := r.Context().Value(peerKey{}).(string)
		o = api.Operator{Name: cmp.Or(name, "local"), Role: api.Administrator, Via: "socket"}
		if r.Header.Get(browserHeader) != "" {
			o = l.c.asBrowser(o, r)
		}
		return o, nil
	}
	defer func() { o.From = r.RemoteAddr }()
	if header := r.Header.Get("Authorization"); header != "" {
		scheme, token, _ := strings.Cut(header, " ")
		if strings.EqualFold(scheme, "Bearer") {
			token = strings.TrimSpace(token)
			o, ok, err := l.c.rules.Load().tokens.find(token)
			if ok {
				e.allowed = func() bool {
					now, ok, _ := l.c.rules.Load().tokens.find(token)
					return ok && now.Role == o.Role
				}
				return o, nil
			}
			why := "unknown token"
			if err != nil {
				why = "no valid token: " + err.Error()
			}
			l.c.o.Audit.Denied("", r.RemoteAddr, why)
			return o, &api.Problem{Status: http.StatusUnauthorized, Title: "invalid token"}
		}
	}
	passes := l.c.passes
	p, ok := passes.find(r, time.Now())
	if ok && !passes.covers(p) {
		l.c.o.HearLogouts(r.Context()) // another member may know that he has logged out
		p, ok = passes.find(r, time.Now())
	}
	if ok {
		p, ok = l.verify(p, e.folder)
	}
	switch {
	case !ok:
	case passes.covers(p):
		e.pass, e.allowed = p, func() bool {
			now, ok := l.verify(p, e.folder)
			return ok && now.account == p.account && !passes.hasEnded(p.id)
		}
		return api.Operator{Name: p.user, Role: p.role, Via: "login"}, nil
	case time.Since(l.c.began) < joinTime && !strings.HasSuffix(r.URL.Path, "/login"):
		return o, &api.Problem{Status: http.StatusServiceUnavailable, Title: "this member has just started and has not received the list of logouts yet"}
	}
	return o, nil
}

// verify is [passes.verify] with the current users. An invited browser's account is the secret folder of its link.
// Whoever gets the port after this member has stopped also gets the cookie, which must be valid nowhere else.
func (l *listener) verify(p pass, folder string) (_ pass, ok bool) {
	if p.account = folder; l.kind == invitedListener && l.c.passes.hasAccount(p) {
		return p, true
	}
	return l.c.passes.verify(p, l.c.rules.Load().users)
}

// joinTime is how long a member that has started may take to find the others.
const joinTime = 5 * time.Second

// proper refuses what a page of another site asks for in the name of a browser's user.
// Reading is no exception: the gateway may allow that site to read other services.
func proper(r *http.Request, o api.Operator) error {
	asChange := &http.Request{Method: http.MethodPost, Host: r.Host, Header: r.Header, URL: r.URL}
	if err := new(http.CrossOriginProtection).Check(asChange); err != nil || r.Header.Get("X-Origin") != "" {
		return &api.Problem{Status: http.StatusForbidden, Title: "cross-site requests are not allowed"}
	}
	if changes(r) && o.Via != "token" && o.Via != "socket" && r.Header.Get("X-Requested-With") == "" {
		return &api.Problem{Status: http.StatusForbidden, Title: "this needs the header X-Requested-With", Detail: "send X-Requested-With: kzfast"}
	}
	return nil
}

// bodyTime is how long a request's body may take.
const bodyTime = 10 * time.Second

// awaitBody bounds how long a request's body takes. Before it answers, the HTTP server reads what the
// handler has not read, and would wait for ever.
func awaitBody(rw http.ResponseWriter, r *http.Request) {
	if r.Body != nil && r.Body != http.NoBody {
		_ = http.NewResponseController(rw).SetReadDeadline(time.Now().Add(bodyTime))
	}
}

// takeBody reads the whole body before the endpoint starts, so that no endpoint waits for a client.
func takeBody(rw http.ResponseWriter, r *http.Request) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	body, err := io.ReadAll(http.MaxBytesReader(rw, r.Body, api.MaxBodyBytes))
	if err == nil {
		_ = http.NewResponseController(rw).SetReadDeadline(time.Time{})
	}
	if tooBig := (*http.MaxBytesError)(nil); errors.As(err, &tooBig) {
		return &api.Problem{Status: http.StatusRequestEntityTooLarge, Title: "the request is too long"}
	}
	if err != nil {
		return &api.Problem{Status: http.StatusBadRequest, Title: "the request body could not be read"}
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return nil
}

// A statusWriter remembers the status of an answer.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements [http.ResponseWriter].
func (w *statusWriter) WriteHeader(status int) {
	if status >= 200 {
		w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for [http.ResponseController].
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Flush implements [http.Flusher].
func (w *statusWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }
