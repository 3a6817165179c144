//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	secret      = "s3cret"
	signedQuery = "user=joe&signature=" + secret
)

// A credential is one way in which a client shows its secret.
type credential struct {
	query string
	flags []string                   // of 'kzfast client'
	in    func(*http.Request) string // returns the part of a handshake that has it
	want  string
}

var (
	inHeader = credential{
		flags: []string{"--header", "Authorization: Bearer " + secret}, want: "Bearer " + secret,
		in: func(r *http.Request) string { return r.Header.Get("Authorization") },
	}
	inQuery = credential{
		query: "?" + signedQuery, want: signedQuery,
		in: func(r *http.Request) string { return r.URL.RawQuery },
	}
	inSubprotocol = credential{
		flags: []string{"--subprotocol", secret}, want: secret,
		in: func(r *http.Request) string { return r.Header.Get("Sec-WebSocket-Protocol") },
	}
)

// With rebalancing on, the released Go clients move with their credentials, and the query of a move stays as they have sent it.
func TestReleasesRegressionsInFleetMoves(t *testing.T) {
	t.Parallel()
	list := []regression{{"signed query at a login server", moveWithLoginServer}, {"signed query without conventions", moveWithoutConventions}}
	for name, c := range map[string]credential{"header": inHeader, "query": inQuery, "subprotocol": inSubprotocol} {
		list = append(list, regression{"client with a " + name, func(t *testing.T, program string) error {
			t.Helper()
			return moveClient(startAppFleet(t, rebalancedPair(program, program)), c)
		}})
	}
	checkRegressions(t, list...)
}

// rebalancedPair has rebalancing on, and keeps a client at the first member until that drains.
func rebalancedPair(first, second string) fleetOptions {
	return fleetOptions{
		programs: []string{first, second},
		balancer: []string{"kz:balancer.policy", "local", "kz:balancer.location.query", "keep"},
		gateway:  []string{"kz:rebalance.rate", "10"},
	}
}

// trustedPair is a [rebalancedPair] whose redirects the Go client follows whatever their query is, because no login page has a ws URL.
func trustedPair(first, second string) fleetOptions {
	o := rebalancedPair(first, second)
	o.balancer = append(o.balancer, "kz:balancer.location", "ws")
	return o
}

// moveClient connects the Go client of the latest release to the first member, and drains that member. The drain has no deadline, so only a
// move takes the client to the second backend.
func moveClient(f *appFleet, c credential) error {
	t := f.T
	t.Helper()
	argv := append([]string{harness.Latest.Program(t), "client", f.uri + c.query, "--in-band=false", "--count", "1000", "--rate", "2"}, c.flags...)
	client := harness.Start(t, f.Dir, "client", nil, argv...)
	from, to := f.backends[0], f.backends[1]
	harness.Eventually(t, harness.Patience, func() bool { return len(from.accepted()) > 0 }, "the client does not connect")
	if got := c.in(from.accepted()[0]); got != c.want {
		t.Fatalf("before the move, the backend gets %q, want %q", got, c.want)
	}
	f.Members[0].Operate(f.Members[0].Program, "drain")
	if !harness.Holds(harness.Patience/2, func() bool { return len(to.accepted()) > 0 }) {
		return fmt.Errorf("the client does not move:\n%s", client.Tail(1))
	}
	if got := c.in(to.accepted()[0]); got != c.want {
		return fmt.Errorf("after the move, the backend gets %q, want %q", got, c.want)
	}
	return nil
}

// moveWithLoginServer has a login server that notes a query that the client has not signed.
func moveWithLoginServer(t *testing.T, program string) error {
	t.Helper()
	var checks atomic.Int32
	var forged atomic.Pointer[string]
	login := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		checks.Add(1)
		if _, query, _ := strings.Cut(r.Header.Get("X-Forwarded-Uri"), "?"); query != signedQuery {
			forged.Store(&query)
		}
	}))
	t.Cleanup(login.Close)
	o := trustedPair(program, program)
	o.accept = []string{"kz:forward.auth", login.URL}
	if err := moveClient(startAppFleet(t, o), inQuery); err != nil {
		return err
	}
	if query := forged.Load(); query != nil {
		return fmt.Errorf("the login server gets %q, want %q", *query, signedQuery)
	}
	if checks.Load() < 2 {
		return errors.New("the login server has not checked both connections")
	}
	return nil
}

// moveWithoutConventions turns KAAZING's conventions off, with which a proxy would strip every parameter that begins with ".k".
func moveWithoutConventions(t *testing.T, program string) error {
	t.Helper()
	o := trustedPair(program, harness.Latest.Program(t))
	o.accept = []string{"kz:kaazing.conventions", "off"}
	return moveClient(startAppFleet(t, o), inQuery)
}
