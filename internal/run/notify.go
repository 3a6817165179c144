package run

import (
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"
)

// tellManager tells systemd how the service is, if that has started this process with
// Type=notify-reload. The new processes tell it as well.
func tellManager(state, status string) {
	if state == daemon.SdNotifyReloading {
		state += "\n" + strings.TrimSpace(daemon.SdNotifyMonotonicUsec())
	}
	line, _, _ := strings.Cut(status, "\n")
	_, _ = daemon.SdNotify(false, state+"\nSTATUS="+line) // nobody else could be told
}
