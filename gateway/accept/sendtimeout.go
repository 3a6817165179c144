package accept

import "net/netip"

// LogSendTimeout is [engine.Options].OnSendTimeout. It logs at most one line a second; the metric counts every cut.
func (ls *Listeners) LogSendTimeout(peer netip.AddrPort) {
	ls.timeoutLog.Do(func() {
		ls.Log.Warn("connection reset: the peer has stopped reading", "addr", peer,
			"option", "kz:send.timeout", "limit", ls.Engine.SendTimeout())
	})
}
