package rulestest

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Each limit has room for two sessions. The subtests are named LIMIT/PATH.
func TestAbsentSessionGivesWayAtEveryLimit(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, limit := range map[string]func(*cell){
		"client": func(c *cell) { c.acceptOptions = element("kz:client.connections", "2") },
		"user": func(c *cell) {
			c.requireLogin()
			c.acceptOptions = element("kz:user.connections", "2")
		},
		"backend": func(c *cell) { c.service.properties += element("kz:connect.maximum", "2") },
		"sticky": func(c *cell) {
			c.service.properties += element("kz:connect.maximum", "2") + element("kz:connect.policy", "hash")
		},
		"member": func(c *cell) {
			c.start()
			c.members[0].settings = element("kz:maximum.connections", "4")
			c.reload()
		},
	} {
		for _, p := range resumablePaths {
			t.Run(name+"/"+p.name, func(t *testing.T) {
				t.Parallel()
				c := newCell(t, p.path)
				if limit(c); len(c.members) == 0 {
					c.start()
				}
				for n := range 3 {
					r := &roamer{site: c.site, by: p.by, who: c.subject}
					if r.begin(); n < 2 {
						r.conn.reset()
						await(t, "the client is absent", func() bool { return int(c.members[0].metric("gateway_resumable_absent")) == n+1 })
					}
				}
				await(t, "one session has given way", func() bool {
					_, open := c.backend.counts()
					return open == 2 && c.members[0].metric("gateway_resumable_absent") == 1 && c.members[0].metric("gateway_resumable_dropped_total") == 1
				})
			})
		}
	}
}
