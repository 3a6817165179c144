//go:build linux

package security

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A frontDesk is a member with an echo service for each of its realms.
type frontDesk struct {
	*harness.Member
	dial harness.Dialer
}

// enter asks for a WebSocket of a realm's service and answers the status. The conn is nil
// unless that is 101.
func (d *frontDesk) enter(t *testing.T, realm, credentials string) (*harness.WSConn, int) {
	t.Helper()
	c, r, err := harness.Knock(d.dial, d.Addr(), "wss://"+d.Addr()+"/"+realm, credentials)
	if err != nil {
		t.Errorf("%s: %v", realm, err)
		return nil, 0
	}
	_ = c.SetDeadline(time.Time{})
	if r.Status != http.StatusSwitchingProtocols {
		c.Close()
		return nil, r.Status
	}
	t.Cleanup(func() { c.Close() })
	return c, r.Status
}

// TestWithLoginServers lets a directory and a login server hang and die, and an issuer change its key:
// whoever is in stays in, clients of other realms enter, and those concerned get in later.
func TestWithLoginServers(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	store, authority := harness.MakeCertificate(t, m.IP)
	people := newDirectory(t, fmt.Sprintf("%s:%d", m.IP, harness.FreePort()), store)
	people.start(t)
	staff := newIssuer(t)
	var busy sync.RWMutex // held while the login server hangs
	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		busy.RLock()
		defer busy.RUnlock()
		w.Header().Set("Remote-User", "joe")
	}))
	defer own.Close()
	r.WriteUsers()

	var services, realms string
	for _, of := range [][4]string{
		{"users", "Basic", "file", "<file>jaas-config.xml</file>"},
		{"people", "Basic", "ldap", "<userProvider>ldaps://" + people.addr + "/dc=example,dc=com</userProvider><userFilter>(uid={USERNAME})</userFilter>"},
		{"staff", "Bearer", "jwt", "<keys>" + staff.URL + "</keys><issuer>id</issuer><audience>gateway</audience>"},
		{"own", "Basic", "kz:http", "<url>" + own.URL + "</url>"},
		{"dead", "Basic", "kz:http", "<url>http://" + m.IP + ":9/</url>"},
	} {
		service, realm := harness.GuardedBy(of[0], of[1], of[2], of[3])
		services, realms = services+service, realms+realm
	}
	r.Run(0, services+"<security><keystore><file>"+store+"</file></keystore><truststore><file>"+authority+"</file></truststore>"+realms+"</security>")
	desk := &frontDesk{m, harness.DialerOverTLS(t, authority)}

	const guess = "Authorization: Basic am9lOldlbGNvbWU="
	first := staff.token(t)
	var inside []*harness.WSConn
	for realm, credentials := range map[string]string{"users": harness.Joe, "people": harness.Joe, "staff": first, "own": harness.Joe} {
		c, status := desk.enter(t, realm, credentials)
		if c == nil {
			t.Fatalf("%s: status %d", realm, status)
		}
		inside = append(inside, c)
	}
	wants := func(realm, credentials string, want int) {
		t.Helper()
		if _, got := desk.enter(t, realm, credentials); got != want {
			t.Errorf("%s: status %d, want %d", realm, got, want)
		}
	}
	othersNotice := func() {
		t.Helper()
		for range 5 {
			wants("users", harness.Joe, 101)
			wants("staff", first, 101)
			wants("dead", harness.Joe, 503)
		}
		for _, c := range inside {
			if err := c.Echo("still here"); err != nil {
				t.Errorf("a client that was in: %v", err)
			}
		}
	}
	wants("people", guess, 401)
	wants("staff", strings.TrimSuffix(first, first[len(first)-8:]), 401)
	othersNotice()

	// Both servers hang, and clients wait for them.
	people.Signal(syscall.SIGSTOP)
	busy.Lock()
	var waiting sync.WaitGroup
	for range 20 {
		waiting.Go(func() { wants("own", harness.Joe, 101) })
		waiting.Go(func() { wants("people", harness.Joe, 503) })
	}
	othersNotice()
	busy.Unlock()
	people.Kill()
	waiting.Wait()
	wants("people", harness.Joe, 503)
	othersNotice()

	people.start(t)
	harness.Eventually(t, harness.Patience, func() bool {
		_, status := desk.enter(t, "people", harness.Joe)
		return status == 101
	}, "nobody enters after the directory is back")

	// The issuer's keys are asked for again at most every ten seconds.
	staff.rotate(t)
	for end := harness.Deadline(); ; time.Sleep(time.Second) {
		if _, status := desk.enter(t, "staff", staff.token(t)); status == 101 {
			break
		}
		if time.Now().After(end) {
			t.Fatal("the issuer's new key is not used")
		}
	}
	wants("staff", first, 401)
}
