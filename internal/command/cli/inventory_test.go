package cli

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// answers are what a gateway says, by path below the API.
type answers map[string]any

func (a answers) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(a[strings.TrimPrefix(r.URL.Path, "/"+apiPath)])
	return w.Result(), err
}

// what a member has: a service with conversations, and others that it is connected to.
func has(open, opened int, others ...api.Member) answers {
	p := api.SessionPage{Total: open, Matched: open}
	p.Items = []api.Session{{ID: uint32(opened)}}
	return answers{
		"sessions": p,
		"cluster":  api.Cluster{Members: append([]api.Member{{ID: "self", Self: true, Linked: true, State: api.Up}}, others...)},
		"services": api.List[api.Service]{Items: []api.Service{{Name: "echo", Sessions: api.Kinds{WebSocket: uint64(open)}, Opened: api.Kinds{WebSocket: uint64(opened)}}}},
	}
}

// An upgrade fails for what is missing without anybody having ended it, and for nothing else.
func TestUpgradeMissesWhatWasLost(t *testing.T) {
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	gone, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	other := func(l net.Listener, state api.State, linked bool) api.Member {
		return api.Member{ID: "tcp://" + l.Addr().String(), Name: "gw2", State: state, Linked: linked}
	}
	noService := has(0, 100)
	noService["services"] = api.List[api.Service]{}
	paused := other(l, api.Failed, false)
	paused.Paused = true
	for _, c := range []struct {
		name          string
		before, after answers
		closed        int // by the reload, with a reason
		dropped       int // without one
		want          string
	}{
		{name: "all goes on", before: has(10, 100), after: has(10, 100)},
		{name: "clients have left", before: has(10, 100), after: has(7, 100)},
		{name: "others have come", before: has(10, 100), after: has(12, 102)},
		{name: "the reload has closed some", before: has(10, 100), after: has(7, 97), closed: 3},
		{name: "the service is removed", before: has(10, 100), after: noService},
		{name: "some are lost", before: has(10, 100), after: has(7, 97), closed: 1, want: "2 sessions of 10 missing"},
		{name: "the reload could not go on with some", before: has(10, 100), after: has(7, 97), dropped: 3, want: "3 sessions of 10 missing"},
		{name: "all are lost, with the counts", before: has(10, 100), after: has(0, 0), want: "10 sessions of 10 missing"},

		{name: "a member is there again", before: has(0, 0, other(l, api.Up, true)), after: has(0, 0, other(l, api.Draining, true))},
		{name: "a member has left", before: has(0, 0, other(l, api.Up, true)), after: has(0, 0, other(l, api.Left, false))},
		{name: "a member was killed", before: has(0, 0, other(gone, api.Up, true)), after: has(0, 0, other(gone, api.Failed, false))},
		{name: "a member is paused", before: has(0, 0, other(l, api.Up, true)), after: has(0, 0, paused)},
		{name: "a member was away before", before: has(0, 0, other(l, api.Failed, false)), after: has(0, 0)},
		{name: "a member is not known any more", before: has(0, 0, other(l, api.Up, true)), after: has(0, 0), want: "no connection to members that are alive: gw2"},
		{name: "a member is not connected", before: has(0, 0, other(l, api.Up, true)), after: has(0, 0, other(l, api.Up, false)), want: "no connection to members that are alive: gw2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := &http.Client{Transport: c.before}
			k := &talk{gateway: &gateway{base: "http://gw/", http: client, ctx: t.Context()}, out: io.Discard}
			before, err := k.inventory()
			if err != nil {
				t.Fatal(err)
			}
			client.Transport = c.after
			said := ""
			if err := k.checkNoneLost(&before, api.Reload{Closed: map[string]int{"TLS 1.2": c.closed, api.NotTakenOver: c.dropped}}); err != nil {
				said = err.Error()
			} else {
				self := &local{api.Member{ID: "self", Process: &api.Process{PID: os.Getpid()}}}
				said = upgrader{k}.watch(new(upgrade), self, before.members, time.Second)
			}
			if said != c.want {
				t.Errorf("%s: said %q, want %q", c.name, said, c.want)
			}
		})
	}
}
