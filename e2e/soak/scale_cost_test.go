//go:build linux

package soak

import (
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A cost is what it takes to be a member of a cluster of one size, without clients.
type cost struct {
	members int
	serving time.Duration // from the start of all until the last serves
	formed  time.Duration // until everybody hands out everybody
	noticed time.Duration // from a kill until nobody hands out the dead
	idle    harness.Expense
	death   harness.Expense // from the kill on
}

// at200 lays a line through the costs of all sizes and follows it to 200 members.
func at200(costs []cost, figure func(c cost) float64) float64 {
	var n, x, y, xx, xy float64
	for _, c := range costs {
		m, v := float64(c.members), figure(c)
		n, x, y, xx, xy = n+1, x+m, y+v, xx+m*m, xy+m*v
	}
	if d := n*xx - x*x; d > 0 {
		slope := max((n*xy-x*y)/d, 0)
		return (y-slope*x)/n + slope*200
	}
	return 0
}
