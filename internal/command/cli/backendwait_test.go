package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestWaitForADrainCountsStickySessions(t *testing.T) {
	const uri = "http://10.0.0.1:80/app/"
	now, w := time.Now(), drainWait{uri: "http://10.0.0.1:80/"}
	pinned := func(p api.PinnedSessions) api.Address { return api.Address{URI: uri, State: "drained", Pinned: &p} }
	for i, step := range []struct {
		row  api.Address
		want string
		done bool
	}{
		{api.Address{URI: uri, State: "drained", Sessions: 2}, "2 connections left", false},
		{pinned(api.PinnedSessions{Until: now.Add(time.Hour)}), "go on until", false},
		{pinned(api.PinnedSessions{Requests: 1}), "waiting until they have been idle", false},
		{pinned(api.PinnedSessions{Requests: 1}), "is still sent there", true},
		{api.Address{URI: uri, State: "drained"}, "no connections left", true},
		{api.Address{URI: uri, State: "active"}, "accepts clients again", true},
		{api.Address{URI: "http://10.0.0.2:80/app/", State: "active"}, "no connections left", true},
	} {
		now = now.Add(quietTime)
		services := []api.Service{{BackEnds: []api.Target{{URI: "http://app:80/app/", Addresses: []api.Address{step.row}}}}}
		text, done, err := w.update(api.List[api.Service]{Items: services}, now)
		if !strings.Contains(fmt.Sprint(text, err), step.want) || done != step.done {
			t.Errorf("step %d: got %q, %v, %v; want %q, %v", i, text, done, err, step.want, step.done)
		}
	}
}

func TestWaitForADrainIgnoresOnlyFailedMembers(t *testing.T) {
	const uri = "http://10.0.0.1:80/"
	services := []api.Service{{BackEnds: []api.Target{{URI: uri, State: "drained"}}}}
	for _, hasFailed := range []bool{false, true} {
		w, l := drainWait{uri: uri}, api.List[api.Service]{Items: services, Missing: []api.Missing{{Member: "b", Failed: hasFailed}}}
		if text, done, err := w.update(l, time.Now()); done != hasFailed || err != nil {
			t.Errorf("failed %v: got %q, %v, %v", hasFailed, text, done, err)
		}
	}
}

func TestWaitForADrainCountsEveryService(t *testing.T) {
	list := func(chatState string, chatSessions int) api.List[api.Service] {
		return api.List[api.Service]{Items: []api.Service{
			{Member: "a", Name: "api", BackEnds: []api.Target{{URI: "http://127.0.0.1:3000/api/", State: "drained"}}},
			{Member: "a", Name: "chat", BackEnds: []api.Target{{URI: "ws://127.0.0.1:3000/ws", State: chatState, Sessions: chatSessions}}},
			{Member: "on another host", Name: "chat", BackEnds: []api.Target{{URI: "ws://127.0.0.1:3000/ws", State: "active", Sessions: 9}}},
		}}
	}
	for _, c := range []struct {
		target string
		list   api.List[api.Service]
		want   string
	}{
		{"127.0.0.1:3000", list("drained", 6), "6 connections left false <nil>"},
		{"127.0.0.1:3000", list("drained", 0), "127.0.0.1:3000 has no connections left true <nil>"},
		{"127.0.0.1:3000", list("active", 6), " true 127.0.0.1:3000 accepts clients again in service chat"},
		{"http://127.0.0.1:3000/api/", list("active", 6), "the connections of service api have ended, but the server still has 6 connections from service chat true <nil>"},
	} {
		w := drainWait{uri: c.target}
		text, done, err := w.update(c.list, time.Now())
		if got := fmt.Sprintf("%s %v %v", text, done, err); got != c.want {
			t.Errorf("%s: got %q, want %q", c.target, got, c.want)
		}
	}
}

func TestWaitForADrainFollowsThePoolWhenItsServiceIsRemoved(t *testing.T) {
	services := []api.Service{
		{Name: "pool://app", Type: "pool", Pool: "app", BackEnds: []api.Target{{URI: "http://127.0.0.1:3000/", State: "drained", Sessions: 5}}},
		{Name: "api", Pool: "app", Connects: []string{"http://127.0.0.1:3000/api/"}},
	}
	w := drainWait{uri: "http://127.0.0.1:3000/api/"}
	for _, list := range [][]api.Service{services, services[:1]} {
		if text, done, err := w.update(api.List[api.Service]{Items: list}, time.Now()); text != "5 connections left" || done {
			t.Errorf("with %d services: got %q, %v, %v", len(list), text, done, err)
		}
	}
}
