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
