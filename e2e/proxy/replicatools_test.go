//go:build linux

package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A toolsRig has replicas behind the name app.test, which respond with their number and issue session IDs.
type toolsRig struct {
	*harness.Rig
	zone    *harness.Zone
	ips     []string
	servers []*http.Server
}

// newToolsRig starts a replica for each fault: "", "slow" or "500".
func newToolsRig(t *testing.T, members int, faults ...string) *toolsRig {
	r := &toolsRig{Rig: harness.NewRig(t, members)}
	r.Settings, r.zone = harness.Elements("kz:key-file", harness.ClusterKey(t)), r.UseDNS("timeout:1")
	for i, fault := range faults {
		ip := fmt.Sprint(r.Network, ".", 240+i)
		l, err := net.Listen("tcp", fmt.Sprint(ip, ":", r.Port))
		if err != nil {
			t.Fatal(err)
		}
		s := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Mcp-Session-Id", "s")
			switch fault {
			case "slow":
				<-time.After(1200 * time.Millisecond) // A busy gateway measures a little less, and must still show a second.
			case "500":
				w.WriteHeader(http.StatusInternalServerError)
			}
			_, _ = fmt.Fprint(w, i)
		})}
		go func() { _ = s.Serve(l) }()
		t.Cleanup(func() { _ = s.Close() })
		r.ips, r.servers = append(r.ips, ip), append(r.servers, s)
	}
	r.zone.Set("app.test", r.ips...)
	return r
}

func (r *toolsRig) service(properties ...string) string {
	return harness.Svc("shop", "http.proxy", "http", "/shop/", fmt.Sprintf("<connect>http://app.test:%d/app/</connect>", r.Port), harness.Props(properties...))
}

func (r *toolsRig) uri(i int) string { return fmt.Sprintf("http://%s:%d", r.ips[i], r.Port) }

// call returns the replica that has responded, and its session ID.
func (r *toolsRig) call(m *harness.Member, session string) (replica, id string) {
	r.T.Helper()
	request, _ := http.NewRequest(http.MethodGet, "http://"+m.Addr()+"/shop/", http.NoBody)
	request.Close = true
	if session != "" {
		request.Header.Set("Mcp-Session-Id", session)
	}
	response, err := (&http.Client{Timeout: harness.Patience}).Do(request)
	if err != nil {
		r.T.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body), response.Header.Get("Mcp-Session-Id")
}

func (r *toolsRig) wantReplica(m *harness.Member, session, want string) {
	r.T.Helper()
	for range 4 {
		if got, _ := r.call(m, session); got != want {
			r.T.Fatalf("%s sends the session %q to replica %q, want %s", m.Name, session, got, want)
		}
	}
}

func TestOperatorNamesTheDeadSlowAndFaultyReplica(t *testing.T) {
	t.Parallel()
	const healthy, dead, slow, faulty = 0, 1, 2, 3
	r := newToolsRig(t, 1, "", "", "slow", "500")
	m := r.Run(0, r.service("kz:connect.policy", "round-robin"))
	_ = r.servers[dead].Close()
	m.WantSaid("doctor", "is down: "+r.uri(dead)) // before any client has met it
	for range 15 {
		r.call(m, "")
	}
	m.WantAlarm(t, "back_end_down", "one of 4 backends", r.uri(dead), "connection refused")
	m.WantAlarm(t, "back_end_faulty", "one of 4 backends", r.uri(faulty))
	m.WantSaid("services", "impaired", r.uri(dead), r.uri(faulty))
	m.Reload()
	table := m.Command("services", "--backends")
	t.Log(table)
	for i, row := range []string{healthy: `active +\d +5 +\d{1,3}\.\dms +0 `, dead: `down .*refused`, slow: `active +\d +5 +\d{4}\.\dms +0 `, faulty: `faulty +\d +5 +\S+ +5 `} {
		if !regexp.MustCompile(r.uri(i) + "/app/ +" + row).MatchString(table) {
			t.Errorf("the row of %s does not match %s", r.uri(i), row)
		}
	}
	m.WantSum(1, 1, "gateway_upstream_up")
	m.WantSum(0, 0, "gateway_upstream_address_up", r.ips[dead])
	m.WantSum(5, 5, "gateway_upstream_address_errors_total", r.ips[faulty], "5xx")
	m.WantSum(4.9, 50, "gateway_upstream_address_latency_seconds_sum", r.ips[slow])

	m.Command("drain", "--backend", r.uri(faulty), "--wait")
	m.ReplaceProgram()
	m.Reload()
	m.WantSum(0, 0, "gateway_upstream_address_up", r.ips[dead])
	m.WantSum(1, 1, "gateway_upstream_address_drained", r.ips[faulty])

	r.zone.Set("app.test", r.ips[healthy])
	m.Reload()
	m.WantSum(1, 1, "gateway_upstream_address_up")
	for series := range m.Samples() {
		if strings.Contains(series, `address="`) && !strings.Contains(series, r.ips[healthy]) {
			t.Errorf("a vanished address still has %s", series)
		}
	}
	m.Command("undrain", "--backend", r.uri(faulty))
}

func TestDrainOfAReplicaBelongsToTheCluster(t *testing.T) {
	t.Parallel()
	r := newToolsRig(t, 2, "", "")
	r.RunCluster(r.service("kz:connect.policy", "hash", "kz:connect.hash", "session-header:Mcp-Session-Id", "kz:connect.drain.sessions", "keep"))
	r.SeeOneAnother()
	first, second := r.Members[0], r.Members[1]
	restart := func(m *harness.Member) {
		m.Kill()
		r.LaunchAgain(m)
		m.WaitFor(harness.Started, m.Began, harness.Patience)
	}
	sessions := make(map[string]string)
	for range 2 {
		replica, id := r.call(first, "")
		sessions[replica] = id
	}

	// None of these is shared: one is for one member, one for this host, and a member refuses the third.
	first.Command("drain", "--backend", r.uri(1))
	first.Command("undrain", "--backend", r.uri(1), "--member", first.Name)
	if said, err := first.Try("drain", "--backend", r.uri(0), "--member", "all"); err == nil || !strings.Contains(said, "no other working backend") {
		t.Fatalf("%v: %s", err, said)
	}
	restart(second)
	second.WantSum(0, 0, "gateway_upstream_address_drained")
	r.SeeOneAnother()

	first.Command("drain", "--backend", r.uri(0), "--member", "all")
	for _, m := range []*harness.Member{second, first} {
		restart(m)
		r.wantReplica(m, "", "1")
		r.wantReplica(m, sessions["0"], "0")
		r.SeeOneAnother()
	}
	first.WantSaid("services", "0 connections left; its sticky sessions", "go on")
	first.Command("drain", "--backend", r.uri(0), "--member", "all", "--deadline", "1s", "--wait")
	for _, m := range r.Members {
		r.wantReplica(m, sessions["0"], "1")
	}
	second.Command("undrain", "--backend", r.uri(0), "--member", "all")
	restart(first)
	r.wantReplica(first, sessions["0"], "0")
}
