//go:build linux

package e2e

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

// loginStorm kills a member whose clients all have a login of their own, and answers how often the server was asked
// until they were back. programs are those of the members, of which the second is killed; "" is that of this tree.
func loginStorm(t *testing.T, clients int, shared string, programs ...string) (w storm, asked int64) {
	server := newLoginServer(t)
	f := newFleet(t, fleetSpec{Realm: server.realm(), Cluster: []setting{{"kz:key-file", clusterKey(t)}, {"kz:shared.logins", shared}}})
	for i, program := range programs {
		f.members[i].program = program
	}
	f.start()
	s := f.newSwarm(load.SwarmOptions{Clients: clients, Ordinary: true, Cookies: true, Authorization: credentials, DoorTime: patience, MemberTime: patience})
	s.serve(2*time.Second, never) // members tell one another twice a second
	victim, before := f.members[1], server.asked.Load()
	w = s.lose(victim, func() { victim.signal(syscall.SIGKILL) })
	asked = server.asked.Load() - before
	s.end()
	return w, asked
}

// Clients of a member that fails are back before their login server hears of it.
func TestLoginStorm(t *testing.T) {
	t.Parallel()
	w, asked := loginStorm(t, 600, "enabled")
	if w.orphans < 100 || w.out > 0 || asked > int64(w.orphans/100) {
		t.Errorf("the server was asked %d times: %v", asked, w)
	}
	if w, asked := loginStorm(t, 60, "disabled"); asked < int64(w.orphans) {
		t.Errorf("it is turned off, and the server was asked %d times for %d clients", asked, w.orphans)
	}
}

// drillLogin compares clients that have to log in with others.
func drillLogin(t *testing.T, r *report) {
	var worst, calm time.Duration
	var asked int64
	orphans := 0
	for range rounds(3) {
		w, n := loginStorm(t, size(5000), "enabled")
		r.say("with logins: %v; the server was asked %d times", w, n)
		worst, asked, orphans = max(worst, w.back.at(1)), asked+n, orphans+w.orphans
		f := newFleet(t, fleetSpec{Cluster: []setting{{"kz:key-file", clusterKey(t)}}})
		f.start()
		s := f.newSwarm(load.SwarmOptions{Clients: size(5000), Ordinary: true, Cookies: true})
		w = s.lose(f.members[1], func() { f.members[1].signal(syscall.SIGKILL) })
		s.end()
		r.say("without: %v", w)
		calm = max(calm, w.back.at(1))
	}
	r.goal("clients back after each saw it, the slowest", worst <= calm*5/4, seconds(worst), seconds(calm)+" (without logins) + 25 %")
	r.goal(fmt.Sprintf("of %d clients that came back, asked for at the server meanwhile", orphans), asked <= int64(orphans/100), itoa(int(asked)), "1 %")
}
