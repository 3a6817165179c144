package accept

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"

	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/portowner"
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
	var cause syscall.Errno
	if errors.As(err, &cause) {
		err = cause // the rest of it is said here
	}
	return fmt.Errorf("%s: [B-4] error: service %q: cannot open %s for %s: %w%s", k.accept.Pos, k.owner.Name, report.Address(k.addr), k.accept.URI, err, remedy)
}

// Remedy says what to do about an address at which the gateway cannot listen because of err; "" if
// that is not known. continued says that clients wait for the end of a reload.
func Remedy(network string, addr netip.AddrPort, err error, continued bool) string {
	switch {
	case errors.Is(err, syscall.EACCES) && addr.Port() < 1024:
		program, _ := os.Executable()
		return fmt.Sprintf("; a port below 1024 needs the right to it: AmbientCapabilities=CAP_NET_BIND_SERVICE in the unit of systemd, or 'sudo setcap cap_net_bind_service=+ep %s'; or listen at a higher one", program)
	case !errors.Is(err, syscall.EADDRINUSE):
		return ""
	case !continued: // else clients wait, and the search takes its time
		if p, ok := portowner.Of(network, addr); ok && p.PID == os.Getpid() {
			return "; this gateway has it itself: give each of its addresses a port of its own"
		} else if ok && p.Name == "kzfast" {
			return fmt.Sprintf("; %s has it: 'kzfast reload' has that gateway take a changed configuration, and a second one needs another port", p)
		} else if ok {
			return fmt.Sprintf("; %s has it: end that, or take another port", p)
		}
	}
	return fmt.Sprintf("; find who has it by \"ss -lnp 'sport = :%d'\" as root, and end that, or take another port", addr.Port())
}
