package gateway

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestDrainReachesEachOfManyLoops(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	const ip, clients = "127.0.0.1", 2 * members.DrainBatch
	for _, loops := range []int{64, 128} {
		at := freeport.At(t, ip)
		settings := fmt.Sprintf("<kz:gateway><kz:loops>%d</kz:loops><kz:drain.timeout>20s</kz:drain.timeout></kz:gateway>", loops)
		g, log := started(t, settings+echoAt("echo", "ws://"+at+"/echo", ""))
		var open []*client.Conn
		for range clients {
			open = append(open, mustEcho(t, ip, "ws://"+at+"/echo"))
		}
		codes := closeCodes(t, open)
		g.Drain(t.Context())
		stopGateway(t, g)
		for range clients {
			if code := <-codes; code != 1001 {
				t.Errorf("%d loops: close code %d", loops, code)
			}
		}
		if !strings.Contains(log.String(), " late=0 left=0\n") {
			t.Errorf("%d loops: clients were left until the deadline:\n%s", loops, log)
		}
	}
}

func TestScanFindsEachSessionWhileOthersEnd(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	const ip, clients = "127.0.0.1", 90
	for _, loops := range []int{1, 64} {
		at := freeport.At(t, ip)
		g := start(t, fmt.Sprintf("<kz:gateway><kz:loops>%d</kz:loops></kz:gateway>", loops)+echoAt("echo", "ws://"+at+"/echo", ""))
		var open []*client.Conn
		for range clients {
			open = append(open, mustEcho(t, ip, "ws://"+at+"/echo"))
		}
		seen, looks := make(map[uint32]bool), 0
		for next := &selection.Start; next != nil; {
			var err error
			next, err = admin.Scanner(g.traffic).Scan(t.Context(), *next, func(s *api.Session) bool {
				seen[s.ID] = s.Client.IsValid()
				looks++
				return looks%7 != 0
			})
			if err != nil {
				t.Fatal(err)
			}
			_ = open[0].Close(1000, "")
			open = open[1:]
			eventually(t, "the end of a session", func() bool { return g.Sessions() == len(open) })
		}
		err := g.traffic.Each(t.Context(), nil, func(batch []api.Session) bool {
			for _, s := range batch {
				if !seen[s.ID] {
					t.Errorf("%d loops: session %d was skipped, or had no address", loops, s.ID)
				}
			}
			return true
		})
		if err != nil || looks > 2*clients {
			t.Errorf("%d loops: %d looks at %d sessions: %v", loops, looks, clients, err)
		}
	}
}
