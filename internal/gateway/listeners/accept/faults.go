package accept

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/portowner"
)

// What only the start finds out is told like what reading the configuration
// does: with its place and its rule of config.md §14, in one line.

// openFault is the error of a socket that cannot be opened.
func (k *socket) openFault(err error, continued bool) error {
	network := "tcp"
	if k.udp {
		network = "udp"
	}
	remedy := Remedy(network, k.addr, err, continued)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		remedy = fmt.Sprintf("; %s is not an address of this host: set %s.bind", k.addr.Addr(), k.accept.URI.Scheme)
	}
	if cause, ok := errors.AsType[syscall.Errno](err); ok {
		err = cause // the rest of it is said here
	}
	return fmt.Errorf("%s: [B-4] error: service %q: cannot open %s for %s: %w%s", k.accept.Pos, k.owner.Name, report.Address(k.addr), k.accept.URI, err, remedy)
}

// logSkipped warns of an optional socket that cannot be opened.
func (k *socket) logSkipped(log *slog.Logger, err error, continued bool) {
	attrs := []any{"uri", k.accept.URI.String(), "addr", report.Address(k.addr), "err", err}
	if !k.required {
		if remedy, ok := strings.CutPrefix(Remedy("tcp", k.addr, err, continued), "; "); ok {
			attrs = append(attrs, "remedy", remedy)
		}
	}
	log.Warn("listener skipped", attrs...)
}

// Remedy says what to do about an address at which the gateway cannot listen because of err; "" if
// that is not known. continued says that clients wait for the end of a reload.
func Remedy(network string, addr netip.AddrPort, err error, continued bool) string {
	switch {
	case errors.Is(err, syscall.EACCES) && addr.Port() < 1024:
		program, _ := os.Executable()
		return fmt.Sprintf("; ports below 1024 need a capability: set AmbientCapabilities=CAP_NET_BIND_SERVICE in the systemd unit, run 'sudo setcap cap_net_bind_service=+ep %s', or use a higher port", program)
	case !errors.Is(err, syscall.EADDRINUSE):
		return ""
	case !continued: // else clients wait, and the search takes its time
		if p, ok := portowner.Of(network, addr); ok && p.PID == os.Getpid() {
			return "; this gateway already uses the port: give each of its addresses a different port"
		} else if ok && p.Name == "kzfast" {
			return fmt.Sprintf("; in use by %s: run 'kzfast reload' to apply a changed configuration to that gateway, or use another port", p)
		} else if ok {
			return fmt.Sprintf("; in use by %s: stop that process, or use another port", p)
		}
	}
	return fmt.Sprintf("; find the process with \"ss -lnp 'sport = :%d'\" as root and stop it, or use another port", addr.Port())
}
