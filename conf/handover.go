package conf

import (
	"slices"

	"github.com/kzfast/kzfast/internal/session/mode"
)

var (
	handingOver = needing("kz:handover", "write <kz:handover>resume</kz:handover>, or remove it", func(s *Service) bool {
		return s.Proxy != nil && s.Proxy.HandsOver() || handoverHTTPProxies.includes(s)
	})
	queuingClients = scope{name: "`proxy`, and to " + handingOver.name, warning: handingOver.warning, includes: func(s *Service) bool {
		return handingOver.includes(s) || s.Proxy != nil
	}}
)

var handoverRows = []Entry{
	oneOf("kz:handover", "never", "Which disconnects of a WebSocket backend trigger a [handover](../zero-downtime.md#backend-handover). `resume`: close code 1012 with a count or token. `restart`: any 1012. `any-end`: also 1001 and lost connections",
		means("never", mode.NoHandover), means("resume", mode.OnResume), means("restart", mode.OnRestart), means("any-end", mode.OnAnyEnd)),
	row("kz:handover.wait", Interval, "30 s", "How long a client waits for a backend, after a handover or because of `kz:connect.maximum`, `kz:connect.rate` or a full listen queue, failed attempts included. It is then closed with 1013").on(queuingClients),
	row("kz:handover.memory", Size, "64k", "Replay buffer per client, for messages that the next backend must receive again").on(handingOver),
}

// checkHandover finds back ends that cannot hand clients over.
func (l *loader) checkHandover(n *node, s *Service, p settings) {
	if !s.Proxy.HandsOver() {
		return
	}
	if i := slices.IndexFunc(s.Connects, func(u URI) bool { return !u.plainWebSocket() }); i >= 0 {
		l.errorf(p.pos("kz:handover"), "KZ-16", "%s: <kz:handover> %s cannot be used with %s: only ws and wss backends can report the messages they have processed and resume a client; remove one of the two", l.service(n), p.text("kz:handover"), s.Connects[i])
	}
}
