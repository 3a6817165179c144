//go:build linux

package world

import (
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/gateway"
)

// recheckAfter outlasts a health check or a probe that is under way.
const recheckAfter = 15 * time.Second

// CheckIdle is the oracle "nothing is left". Call it when all clients have gone, and the gateway's timeouts have passed. It
// reports the sessions, slots, queued clients and bytes that g still holds, and the sockets whose peers have closed.
func (g *Gateway) CheckIdle() {
	left := g.leftovers()
	if len(left) == 0 {
		return
	}
	time.Sleep(recheckAfter)
	later := g.leftovers()
	if left = slices.DeleteFunc(left, func(s string) bool { return !slices.Contains(later, s) }); len(left) > 0 {
		g.world.Failf("leak", "%s still has %s", g.process.Name, strings.Join(left, "; "))
	}
}

func (g *Gateway) leftovers() (left []string) {
	g.process.Do(func() { left = gateway.Leftovers(g.running) })
	for _, s := range g.process.Sockets() {
		if s.Abandoned {
			left = append(left, "the socket "+s.String())
		}
	}
	return left
}
