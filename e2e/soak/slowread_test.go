//go:build linux

package soak

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// drillSlowRead: with default timeouts and buffers, a reader at 2 kB/s and one that stalls for 30 s get every byte
// of 1 MB by every service type, and one that never reads is reset. It takes nine minutes.
func drillSlowRead(t *testing.T, r *report) {
	const sendTimeout, lateness = 90 * time.Second, 5 * time.Second
	slow := scenario.ReadPace{Name: "2 kB a second", To: 2 << 20, Rate: 2000}
	stalled := scenario.ReadPace{Name: "stalled for 30 s", From: 800 << 10, Stall: 30 * time.Second}
	never := scenario.ReadPace{Name: "never reads"}
	rig := scenario.NewSlowRig(t, slow, stalled, never)
	rig.AddSlowBackends(slow)
	rig.AddSlowBackends(stalled)
	rig.Start()
	var mu sync.Mutex
	all, good := make(map[scenario.ReadPace]int), make(map[scenario.ReadPace]int)
	rig.Run(t, func(t *testing.T, pace scenario.ReadPace, socket *net.TCPConn, read func() ([]byte, error)) {
		if pace != never {
			scenario.WantMegabyte(t, pace, socket, read)
		} else if !scenario.IsReset(socket, sendTimeout+lateness) {
			t.Error("not reset")
		}
		mu.Lock()
		defer mu.Unlock()
		if all[pace]++; !t.Failed() {
			good[pace]++
		}
	})
	for _, pace := range []scenario.ReadPace{slow, stalled} {
		r.goal(pace.Name+": got every byte", good[pace] == all[pace], harness.Itoa(good[pace]), harness.Itoa(all[pace]))
	}
	r.goal(fmt.Sprintf("%s: reset within %v", never.Name, sendTimeout+lateness), good[never] == all[never], harness.Itoa(good[never]), harness.Itoa(all[never]))
}
