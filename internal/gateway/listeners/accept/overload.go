package accept

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/pacing"
)

// measureQueue emits the state of a TLS socket's handshake queue.
func (k *socket) measureQueue(e metrics.Emitter) {
	at, q := report.Address(k.addr), k.shaker.Queue()
	e.Value(metrics.TLSQueueLength, float64(q.Waiting), at)
	e.Value(metrics.TLSQueueDelay, q.Delay.Seconds(), at)
	e.Value(metrics.TLSQueueDropped, float64(q.Abandoned), at, "client_left")
	e.Value(metrics.TLSQueueDropped, float64(q.Expired), at, "timeout")
}

// OverloadAlarms returns an alarm for each listener at which TLS handshakes arrive faster than this member can process
// them.
func OverloadAlarms(ls *Listeners, now time.Time) (list []api.Trouble) {
	for _, k := range ls.sockets {
		if k.shaker == nil {
			continue
		}
		q := k.shaker.Queue()
		if q.Delay < pacing.MaxQueueDelay {
			continue
		}
		at := report.Address(k.addr)
		list = append(list, api.Trouble{Lasts: pacing.QueueAlarmDelay, Alarm: api.Alarm{
			Name: "tls_overloaded", Severity: api.Warning, About: at, Since: now.Add(-q.Delay),
			Text:   fmt.Sprintf("TLS handshakes arrive at %s faster than this member can process them: %d are waiting, and the newest are served first", at, q.Waiting),
			Remedy: "add CPUs, memory or members; use an ECDSA certificate instead of RSA; give the cluster a <kz:key-file> so that clients resume their sessions at any member",
		}})
	}
	return list
}
