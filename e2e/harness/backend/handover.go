//go:build linux

package backend

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Handover is clients of a proxy whose back ends are restarted.
type Handover struct {
	*Askers
	Proxy *harness.Member
	Backs *Counters
}

// NewHandover lets n clients in to a proxy with some back ends and these properties.
func NewHandover(t *testing.T, backs, n int, pace time.Duration, properties ...string) *Handover {
	t.Helper()
	r := harness.NewRig(t, 1)
	h := &Handover{Proxy: r.Members[0], Backs: NewCounters(r, backs)}
	connects := "ws://" + strings.Join(h.Backs.Addrs, "/</connect><connect>ws://") + "/"
	r.Run(0, harness.ProxyTo("/count", connects, properties...))
	h.Askers = NewAskers(t, h.Proxy.Addr(), n, pace)
	return h
}

// Restart ends back end i by one of the methods below, starts it again, and answers what the clients went through.
func (h *Handover) Restart(i int, end func(h *Handover, i int)) (n Noticed) {
	h.T.Helper()
	n = h.Look()
	end(h, i)
	if len(h.Backs.Addrs) == 1 { // nobody can answer before it is back
		n.Add(h.Look())
		n.Silence = 0
	}
	h.Backs.start(i)
	h.Answered()
	n.Add(h.Look())
	return n
}

// Stop has the back end hand its clients over.
func (h *Handover) Stop(i int) { h.Backs.stop(i) }

// StopInReload does so while the proxy reloads.
func (h *Handover) StopInReload(i int) {
	h.T.Helper()
	from := h.Proxy.Mark()
	h.Backs.run[i].Signal(syscall.SIGTERM)
	h.Proxy.Signal(syscall.SIGHUP)
	h.Backs.stop(i)
	h.Proxy.WaitFor(harness.Started, from, harness.Patience)
}

// Kill ends the back end as kill -9 does.
func (h *Handover) Kill(i int) { h.Backs.run[i].Kill() }

// HandsOver is a service at /chat whose clients go from one back end to the next.
func HandsOver(b *BackEnds, more string, properties ...string) string {
	if !slices.Contains(properties, "kz:handover.wait") {
		properties = append(properties, "kz:handover.wait", harness.Patience.String()) // the machine may be busy
	}
	return harness.Svc("chat", "proxy", "ws", "/chat", b.Connects("/"), harness.Props(append(properties, "kz:handover", "resume")...)+more)
}

// Shares is how many clients each back end has.
func (h *Handover) Shares() (list []int) {
	at := h.places()
	for _, addr := range h.Backs.Addrs {
		list = append(list, at[addr])
	}
	return list
}
