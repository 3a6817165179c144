//go:build linux

package storm

import (
	"sync"
	"testing"
	"time"
)

// The pool needs 8 s for the clients, which give up sooner. Left alone, they would retry faster than it logs them in.
// The bounds are counts, which leave room for a stalled machine.
//
//ci:must-run // a storm ends although its clients give up and retry
func TestStormOnPoolEnds(t *testing.T) {
	t.Parallel()
	const clients = 200
	pool := poolSpec{Size: 2, Query: 80 * time.Millisecond, FIFO: true}
	var storms sync.WaitGroup // they mostly sleep, so -parallel need not limit them
	defer storms.Wait()
	for _, p := range serviceTypes {
		for name, c := range map[string]struct {
			overload
			maxLogins int
		}{
			// The first attempts, and some retries, reach the backend before the gateway has any evidence.
			"automatic":  {onPool(p, clients, waits(2*time.Second), pool), 4 * clients},
			"configured": {onPool(p, clients, waits(2*time.Second), pool, "kz:connect.handshakes", "4"), clients * 3 / 2},
			// Ours need one login each, but if starved of CPU they miss the signs of life, and give up like the others.
			"js": {onPool(p, clients, jsClient, pool), 3 * clients},
			"go": {onPool(p, clients, goClient, pool), 3 * clients},
		} {
			storms.Go(func() {
				t.Run(name+"/"+string(p), func(t *testing.T) {
					r := c.play(c.prepare(t), stormTimeout)
					t.Log(r)
					if r.missing > 0 || r.logins > c.maxLogins {
						t.Errorf("want all %d clients in, with at most %d logins", clients, c.maxLogins)
					}
				})
			})
		}
	}
}

func TestStormAvoidsRefusingReplica(t *testing.T) {
	t.Parallel()
	for _, p := range serviceTypes {
		t.Run(string(p), func(t *testing.T) {
			o := withRefusingReplica(p, retryStatus...)
			if r := o.play(o.prepare(t), stormTimeout); !r.isClean() || r.logins != o.clients {
				t.Errorf("%v; want no failed attempt, and one login for each client", r)
			}
		})
	}
}
