package accept

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Shut closes the sockets that belong to routes of one service alone, so that connections are
// refused (protocol.md §8.5). Conversations go on.
func (ls *Listeners) Shut(routes []*front.Route) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	for _, k := range ls.sockets {
		if k.raw != nil && slices.Contains(routes, k.raw) && (k.listener != nil || k.datagrams != nil) {
			k.withdraw()
		}
	}
}

func (k *socket) withdraw() {
	if k.listener != nil {
		k.listener.Close()
		k.listener = nil
	}
	if k.datagrams != nil {
		k.datagrams.Leave()
	}
	k.shut = true
}

// listenDelay is the pause before an address that was lost to somebody else
// is tried again.
const listenDelay = time.Second

// ListenAgain undoes shut. An address that somebody has taken meanwhile is
// tried until it is free.
func (ls *Listeners) ListenAgain(routes []*front.Route) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	for _, k := range ls.sockets {
		if k.shut && slices.Contains(routes, k.raw) {
			k.reopenOrRetry(ls)
		}
	}
}

// reopenOrRetry opens k, or keeps trying in the background. binding is held.
func (k *socket) reopenOrRetry(ls *Listeners) {
	if err := ls.reopen(k); err != nil && (k.raw != nil || !k.optional(err)) {
		ls.Log.Error("listener not bound", "uri", k.accept.URI.String(), "addr", report.Address(k.addr), "err", err, "again", listenDelay.String())
		ls.Tasks.Go(func() { ls.keepReopening(k) })
	}
}

// keepReopening is the goroutine of a socket that could not be opened again. It ends
// when it is open, not wanted any more, or with the gateway.
func (ls *Listeners) keepReopening(k *socket) {
	for wanted := true; wanted; {
		tasks.Pause(ls.Tasks.Ctx, listenDelay)
		ls.binding.Lock()
		wanted = ls.reopen(k) != nil
		ls.binding.Unlock()
	}
}

// reopen opens k unless it is open, or to be closed. binding is held.
func (ls *Listeners) reopen(k *socket) error {
	switch {
	case ls.closed || k.isWithdrawn(ls) || k.listener != nil:
		return nil
	case k.datagrams != nil && k.datagrams.Stay():
		return nil
	}
	return ls.open(k)
}
