//go:build linux

package fleets

import (
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

// A member that is restarted is killed once the others have had time to notice its illness.
const (
	restartDelay = 4 * time.Second
	downtime     = time.Second
)

// beginIllness returns when the members are as ill as they will get, and all that can run do.
func (f *fleet) beginIllness() {
	f.markExposed()
	for _, m := range f.members {
		if f.isIll(m.index) {
			f.w.Notef("%s falls ill: %s", m.name, f.Get("illness"))
			f.setIll(m, true)
		}
	}
	switch last := f.last(); f.Get("who") {
	case "newcomer":
		go f.start(last)
		time.Sleep(downtime)
		f.publish(f.members)
	case "restarted":
		time.Sleep(restartDelay)
		f.markExposed()
		f.kill(last)
		time.Sleep(downtime)
		f.start(last)
	}
}

// markExposed notes the clients that are about to lose their connections through no fault of the balancer.
func (f *fleet) markExposed() {
	if f.Is("illness", "none") && f.Is("who", "one") {
		return
	}
	for _, c := range f.clients {
		if c.server == nil || f.isAffected(c.server.index) || f.isAffected(c.peer.index) {
			c.isExposed = true
		}
	}
}

func (f *fleet) cure() {
	for _, m := range f.members {
		if m.isIll {
			f.w.Notef("%s recovers", m.name)
			f.setIll(m, false)
			f.curedAt = f.now()
		}
	}
}

// setIll begins or ends the illness of m. Those that are missing here take effect in the filter, the backend or the certificate.
func (f *fleet) setIll(m *member, isIll bool) {
	m.isIll = isIll
	either := func(begin, end func()) {
		if isIll {
			begin()
		} else {
			end()
		}
	}
	switch f.Get("illness") {
	case "backend-fails", "monitored":
		either(func() { m.backend.dismiss(m) }, func() {})
	case "drops-soon", "drops-late":
		either(func() { time.AfterFunc(f.dropsAfter(), func() { m.backend.dismiss(m) }) }, func() {})
	case "backend-refuses":
		either(func() { m.backend.refuse(m) }, func() { m.backend.listen() })
	case "wrong-dns":
		either(func() { f.setRecord(m.domain(), f.members[0]) }, func() { f.setRecord(m.domain(), m) })
	case "clone":
		f.reload(m)
	case "crash":
		either(func() { f.kill(m) }, func() { f.start(m) })
	case "freeze":
		either(m.gateway.Pause, m.gateway.Resume)
	case "unplugged":
		either(m.host.Unplug, m.host.Plug)
	}
}

// filter is the network's part in an illness. The firewalls are stateful, and leave established connections alone.
func (f *fleet) filter(p kernel.Packet) kernel.Verdict {
	if p.UDP {
		return kernel.Verdict{}
	}
	from, to := f.byAddr[p.From.Addr()], f.byAddr[p.To.Addr()]
	toBackend := from != nil && from.isIll && p.To.Port() == backendPort
	fromBackend := to != nil && to.isIll && p.From.Port() == backendPort
	toClientPort := to != nil && to.isIll && p.SYN && p.To.Port() == f.port()
	if !toBackend && !fromBackend && !toClientPort {
		return kernel.Verdict{}
	}
	switch f.Get("illness") {
	case "backend-refuses":
		return kernel.Verdict{Reject: toBackend && p.SYN}
	case "backend-silent":
		return kernel.Verdict{Drop: toBackend || fromBackend}
	case "firewall":
		return kernel.Verdict{Drop: toClientPort && from == nil}
	case "closed-port":
		return kernel.Verdict{Drop: toClientPort}
	}
	return kernel.Verdict{}
}

func (f *fleet) reload(m *member) {
	if m.gateway == nil {
		return
	}
	if err := m.gateway.Reload(f.config(m)); err != nil {
		f.w.Failf("reload-refused", "%s: %v", m.name, err)
	}
}

func (f *fleet) kill(m *member) {
	m.gateway.Kill()
	m.gateway = nil
}
