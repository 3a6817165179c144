package run

import (
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/kzfast/kzfast/internal/util/missing"
)

// notifyTime is how long the gateway waits for a service manager whose socket is full.
const notifyTime = 250 * time.Millisecond

// A serviceManager sends state notifications to systemd, if it has started this process with Type=notify-reload. Calls
// of its methods must not overlap.
type serviceManager struct {
	sent <-chan struct{} // closed when the latest message has been sent; nil before the first
}

// notify sends the service's state and a status line. If the socket is full, the message is sent in the background,
// after all earlier ones.
func (m *serviceManager) notify(state, status string) {
	if state == daemon.SdNotifyReloading {
		state += "\n" + strings.TrimSpace(daemon.SdNotifyMonotonicUsec())
	}
	line, _, _ := strings.Cut(status, "\n")
	previous, stalled := m.sent, m.isStalled()
	m.sent = missing.Go(func() {
		if previous != nil {
			<-previous
		}
		_, _ = daemon.SdNotify(false, state+"\nSTATUS="+line) // there is nobody to report an error to
	})
	if stalled {
		return
	}
	select {
	case <-m.sent:
	case <-time.After(notifyTime):
	}
}

// isStalled reports whether a message is still waiting.
func (m *serviceManager) isStalled() bool {
	select {
	case <-m.sent:
		return false
	default:
		return m.sent != nil
	}
}
