//go:build linux

package scenario

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// A loginServer answers after 100 ms, and admits everybody but those it has removed.
type loginServer struct {
	*httptest.Server
	asked   atomic.Int64
	removed sync.Map // by user
}

func newLoginServer(t *testing.T) *loginServer {
	s := new(loginServer)
	s.Server = httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		s.asked.Add(1)
		time.Sleep(100 * time.Millisecond)
		user, _, _ := r.BasicAuth()
		if _, removed := s.removed.Load(user); removed {
			rw.WriteHeader(http.StatusUnauthorized)
			return
		}
		rw.Header().Set("Remote-User", user)
		rw.Header().Set("Remote-Groups", "AUTHORIZED")
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *loginServer) realm() string {
	return "<realm><name>people</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module><type>kz:http</type>" +
		"<success>required</success><options><url>" + s.URL + "/</url></options></login-module></login-modules></authentication></realm>"
}

func credentials(client int) string {
	return "Basic " + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "user-%d:secret", client))
}

// LoginStorm kills a member whose clients all have a login of their own, and answers how often the server was asked
// until they were back. programs are those of the members, of which the second is killed; "" is that of this tree.
func LoginStorm(t *testing.T, clients int, shared string, programs ...string) (w harness.Storm, asked int64) {
	return loginStorm(t, clients, shared, programs, func(m *harness.Member) { m.Signal(syscall.SIGKILL) })
}

// LoginFailover is [LoginStorm] with clients that return only when the other members have seen their links break.
// Shared logins count from that moment, and on a busy machine any number of clients can get ahead of it.
func LoginFailover(t *testing.T, clients int, shared string, programs ...string) (w harness.Storm, asked int64) {
	return loginStorm(t, clients, shared, programs, func(victim *harness.Member) {
		before := make(map[*harness.Member]int)
		for _, m := range victim.F.But(victim) {
			before[m] = memberLosses(t, m)
		}
		victim.Signal(syscall.SIGKILL)
		for m, losses := range before {
			harness.Eventually(t, harness.Patience, func() bool { return memberLosses(t, m) > losses }, "%s does not lose its link", m.Name)
		}
	})
}

// memberLosses returns how often m has lost another member or the link to it. A member records such an event in the
// same step in which it starts to accept the other's logins, whereas its metrics can show the loss earlier.
func memberLosses(t *testing.T, m *harness.Member) int {
	return m.Events(t, "cluster.link_down") + m.Events(t, "cluster.member_down")
}

func loginStorm(t *testing.T, clients int, shared string, programs []string, kill func(*harness.Member)) (w harness.Storm, asked int64) {
	server := newLoginServer(t)
	f := harness.NewFleet(t, harness.FleetSpec{Realm: server.realm(), Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}, {Name: "kz:shared.logins", Text: shared}}})
	for i, program := range programs {
		f.Members[i].Program = program
	}
	f.Start()
	s := f.NewSwarm(load.SwarmOptions{Clients: clients, Ordinary: true, Cookies: true, Authorization: credentials, DoorTime: harness.Patience, MemberTime: harness.Patience})
	s.Serve(2*time.Second, harness.Never) // members tell one another twice a second
	victim, before := f.Members[1], server.asked.Load()
	w = s.Lose(victim, func() { kill(victim) })
	asked = server.asked.Load() - before
	s.End()
	return w, asked
}
