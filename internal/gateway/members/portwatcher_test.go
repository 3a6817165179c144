package members

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// newDoorkeeper watches members that are only in its table.
func newDoorkeeper(t *testing.T) *portWatcher {
	d := &backends.Dialer{Log: slog.New(slog.DiscardHandler), Tasks: tasks.New(), Names: new(resolver.Resolver)}
	t.Cleanup(d.Tasks.End)
	k := &portWatcher{prober: newProber(d, balance.New(balance.Options{SelfID: "self"}), new(panics.Catcher)), members: make(map[string]*memberProbeState), results: make(chan memberProbeResult)}
	return k
}

// offers has a member offer one service at each address.
func (k *portWatcher) offers(member string, state balance.State, addrs ...string) {
	a := &balance.Advert{State: state}
	for i, at := range addrs {
		a.Entries = append(a.Entries, balance.Entry{
			Balance: fmt.Sprintf("ws://balancer.example.com:80/%d", i), Service: fmt.Sprint("s", i), Type: "echo", Targets: []string{"ws://" + at + "/"},
		})
	}
	k.table.Set(member, a)
}

func (k *portWatcher) suspects(member string) bool {
	for _, m := range k.table.Snapshot() {
		for _, t := range m.Targets {
			if t.Member == member {
				return t.Suspect
			}
		}
	}
	return false
}

var errClosed = errors.New("connection refused")

func TestDoubtOfAMember(t *testing.T) {
	k := newDoorkeeper(t)
	now := time.Now()
	k.offers("m", balance.Up, "10.0.0.1:80", "10.0.0.1:81")
	k.refresh(now)
	judge := func(times int, a memberProbeResult) {
		a.member = "m"
		for range times {
			k.applyResult(a)
		}
	}
	expect := func(what string, want bool) {
		t.Helper()
		if got := k.suspects("m"); got != want {
			t.Errorf("%s: in doubt %v, want %v", what, got, want)
		}
	}
	judge(2*probeFailureThreshold, memberProbeResult{err: errClosed})
	expect("never reached from here", false)
	judge(1, memberProbeResult{any: true})
	judge(2*probeFailureThreshold, memberProbeResult{any: true, err: errClosed})
	expect("one closed port of two", false)
	judge(probeFailureThreshold-1, memberProbeResult{err: errClosed})
	expect("closed for a moment", false)
	judge(1, memberProbeResult{err: errClosed})
	expect("closed", true)
	judge(1, memberProbeResult{any: true})
	expect("open again", false)
	judge(probeFailureThreshold, memberProbeResult{err: errClosed})
	k.offers("m", balance.Full, "10.0.0.1:80")
	k.refresh(now)
	k.offers("m", balance.Up, "10.0.0.1:80")
	k.refresh(now)
	expect("full in between", true)
	k.table.Drop("m")
	k.offers("m", balance.Up, "10.0.0.1:80")
	k.refresh(now)
	expect("restarted", true)
	k.table.HearArrivals("m", []byte{0, 1, 0, 7})
	k.refresh(now)
	expect("clients reach the new process", false)
}

func TestFaultsOfADoor(t *testing.T) {
	door := balance.Door{Host: "10.0.0.1", Port: 80}
	results := map[rune]probeResult{'+': {endpoint: door}, '-': {endpoint: door, err: errClosed}, 'w': {endpoint: door, leadsTo: "other"}}
	for probes, want := range map[string]string{
		"--": "", "---": "quiet", "+---": "alarm", "---+": "", "+--+--": "",
		"w": "alarm other", "w++w++": "alarm other", "w+++": "", "w---": "alarm",
	} {
		k := newDoorkeeper(t)
		k.offers("m", balance.Up, "10.0.0.1:80")
		k.refresh(time.Now())
		for _, r := range probes {
			k.applyResult(memberProbeResult{member: "m", any: r != '-', results: []probeResult{results[r]}})
		}
		got := ""
		for _, f := range k.table.DoorFaults()["m"] {
			got = strings.TrimSpace(map[bool]string{false: "quiet ", true: "alarm "}[f.Matters] + f.LeadsTo)
		}
		if got != want {
			t.Errorf("after %s: %q, want %q", probes, got, want)
		}
	}
}

// Members of a large cluster try each other less often. One that refuses is soon found out, one that
// is slow to answer gets no more tries than others.
func TestPaceOfTries(t *testing.T) {
	k := newDoorkeeper(t)
	for i := range 50 {
		k.offers(fmt.Sprint("m", i), balance.Up, fmt.Sprintf("10.0.0.%d:80", i+1))
	}
	k.refresh(time.Now())
	e := k.members["m7"]
	k.applyResult(memberProbeResult{member: "m7", any: true})
	for failures, want := range []time.Duration{50 * probePeriodPerMember, probePeriod, probePeriod, 50 * probePeriodPerMember} {
		if got := k.period(e); got != want {
			t.Errorf("after %d failures it is tried each %v, want %v", failures, got, want)
		}
		k.applyResult(memberProbeResult{member: "m7", err: errClosed})
	}
	k.applyResult(memberProbeResult{member: "m7", any: true})
	k.applyResult(memberProbeResult{member: "m7", err: &net.OpError{Err: os.ErrDeadlineExceeded}})
	if got := k.period(e); got != 50*probePeriodPerMember {
		t.Errorf("after a slow answer it is tried each %v, want %v", got, 50*probePeriodPerMember)
	}
}

// A member that does not answer holds up the proof of no other.
func TestSilentDoorHoldsUpNobody(t *testing.T) {
	t.Parallel()
	k := newDoorkeeper(t)
	listen := func() net.Listener {
		l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	silent, good := listen(), listen()
	defer silent.Close()
	server := &http.Server{}
	go func() { _ = server.Serve(good) }()
	defer server.Close()
	k.offers("silent", balance.Up, silent.Addr().String())
	k.offers("good", balance.Up, good.Addr().String())
	k.refresh(time.Now())
	for _, e := range k.members {
		e.until = time.Now().Add(time.Minute)
	}
	k.startProbes()
	for _, want := range []memberProbeResult{{member: "good", any: true}, {member: "silent"}} {
		if a := <-k.results; a.member != want.member || a.any != want.any || (a.err == nil) != want.any {
			t.Errorf("got %+v, want %+v", a, want)
		}
	}
	k.probes.Wait()
}
