//go:build linux

package storm

import (
	"testing"
	"time"
)

// smallStorm is the number of clients in the storms of the tests. They overflow a short listen queue for seconds.
const smallStorm = 300

// After a member is killed, a backend that logs in one client at a time gets each of its clients once. No attempt
// fails, and the clients of the survivors notice nothing.
//
//ci:must-run // a failover storm overwhelms no backend
func TestStormSparesTheBackend(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]cell{
		"python": {backend: backendSpec{program: python, queue: 5, login: 10 * time.Millisecond}},
		"node-tls": {
			clientTLS: true,
			backend:   backendSpec{program: node, queue: 5, login: 10 * time.Millisecond, tls: true},
		},
		"replicas": {
			survivors: 2,
			replicas:  3,
			backend:   backendSpec{program: python, queue: 5, login: 30 * time.Millisecond},
		},
	} {
		for _, p := range serviceTypes {
			t.Run(name+"/"+string(p), func(t *testing.T) {
				t.Parallel()
				c := c
				c.proxy, c.clients = p, smallStorm
				o := c.run(t)
				t.Log(o)
				if !o.isClean() {
					t.Error("want no failed attempt, one login for each client, and undisturbed bystanders")
				}
			})
		}
	}
}
