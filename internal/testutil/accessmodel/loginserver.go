package accessmodel

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

const sessionCookie = "session"

// A Question is what the gateway has asked the login server.
type Question struct {
	Role           string // that the URL of the server requires
	Method, Target string
}

// A loginServer is a mock for kz:forward.auth.
type loginServer struct {
	url     string
	journal *journal
}

func startLoginServer(t testing.TB, j *journal) *loginServer {
	t.Helper()
	l := &loginServer{journal: j}
	server := freeport.NewServer(t, l)
	t.Cleanup(server.Close)
	l.url = server.URL
	return l
}

func (l *loginServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := AnswerLogin(w, r)
	l.journal.record(r.Header.Get(idHeader), func(o *Observation) { o.Questions = append(o.Questions, q) })
}

// AnswerLogin responds as the login server does, and returns what r has asked.
func AnswerLogin(w http.ResponseWriter, r *http.Request) Question {
	q := Question{Role: r.URL.Path[1:], Method: r.Header.Get("X-Forwarded-Method"), Target: r.Header.Get("X-Forwarded-Uri")}
	user := ""
	if cookie, err := r.Cookie(sessionCookie); err == nil {
		user = cookie.Value
	}
	switch {
	case !q.admits(user):
		w.WriteHeader(http.StatusUnauthorized)
	case user != "":
		w.Header().Set(userHeader, user)
		w.Header().Set(rolesHeader, strings.Join(rolesOf[user], ","))
	}
	return q
}

// admits is the policy of the login server. Like real ones it depends on method and path: everybody may read stylesheets,
// and only administrators may delete.
func (q Question) admits(user string) bool {
	if isRead(q.Method) && strings.HasSuffix(unescape(pathOf(q.Target)), ".css") {
		return true
	}
	return hasRole(user, q.Role) && (q.Method != http.MethodDelete || hasRole(user, admin))
}

func isRead(method string) bool { return method == http.MethodGet || method == http.MethodHead }
