//go:build linux

package e2e

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"
)

// drillSlowRead: with default timeouts and buffers, a reader at 2 kB/s and one that stalls for 30 s get every byte
// of 1 MB by every service type, and one that never reads is reset. It takes nine minutes.
func drillSlowRead(t *testing.T, r *report) {
	const sendTimeout, lateness = 90 * time.Second, 5 * time.Second
	slow := readPace{name: "2 kB a second", to: 2 << 20, rate: 2000}
	stalled := readPace{name: "stalled for 30 s", from: 800 << 10, stall: 30 * time.Second}
	never := readPace{name: "never reads"}
	rig := newSlowRig(t, slow, stalled, never)
	rig.addSlowBackends(slow)
	rig.addSlowBackends(stalled)
	rig.start()
	var mu sync.Mutex
	all, good := make(map[readPace]int), make(map[readPace]int)
	rig.run(t, func(t *testing.T, pace readPace, socket *net.TCPConn, read func() ([]byte, error)) {
		if pace != never {
			wantMegabyte(t, pace, socket, read)
		} else if !isReset(socket, sendTimeout+lateness) {
			t.Error("not reset")
		}
		mu.Lock()
		defer mu.Unlock()
		if all[pace]++; !t.Failed() {
			good[pace]++
		}
	})
	for _, pace := range []readPace{slow, stalled} {
		r.goal(pace.name+": got every byte", good[pace] == all[pace], itoa(good[pace]), itoa(all[pace]))
	}
	r.goal(fmt.Sprintf("%s: reset within %v", never.name, sendTimeout+lateness), good[never] == all[never], itoa(good[never]), itoa(all[never]))
}
