package outage

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// ErrUnknownName means that the host name of a backend does not resolve to any address.
var ErrUnknownName = errors.New("its host name has no address")

// Unavailable is the error for a client that cannot be served now, although the backends may be healthy. It leads to a
// 503.
type Unavailable string

// Error returns why the client cannot be served.
func (u Unavailable) Error() string { return string(u) }

// ErrNoneFree means that a client has timed out waiting for a backend that is at its connection or rate limit.
const ErrNoneFree = Unavailable("it is at its connection or rate limit")

// ErrRetried means that a request is retried at another backend because of the status of its response.
const ErrRetried = Unavailable("it has responded with a status of kz:connect.retry.status")

// ErrBackedUp means that a client has timed out while connects or handshakes to an overloaded backend were throttled.
const ErrBackedUp = Unavailable("it does not accept connections as fast as clients arrive")

// Exhausted reports whether err means that this machine has run out of ports, file descriptors or memory. The backend
// may then be healthy.
func Exhausted(err error) bool {
	for _, e := range []syscall.Errno{
		syscall.EADDRNOTAVAIL, syscall.EADDRINUSE, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EAGAIN,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// Status returns the HTTP status for a client whose backend has failed with err: 504 for a timeout, 503 if local
// resources are exhausted or the backends are [Unavailable], and otherwise 502.
func Status(err error) int {
	var timeout net.Error
	var unavailable Unavailable
	switch {
	case errors.As(err, &timeout) && timeout.Timeout():
		return http.StatusGatewayTimeout
	case Exhausted(err), errors.As(err, &unavailable):
		return http.StatusServiceUnavailable
	}
	return http.StatusBadGateway
}

// reasons maps common errors to a message for operators, and to a remedy unless the message includes one. None of these
// errors is specific to one client.
var reasons = []struct {
	err           error
	words, remedy string
}{
	{unixsock.ErrMissing, unixsock.ErrMissing.Reason, unixsock.ErrMissing.Remedy},
	{unixsock.ErrDenied, unixsock.ErrDenied.Reason, unixsock.ErrDenied.Remedy},
	{unixsock.ErrNotStream, unixsock.ErrNotStream.Reason, unixsock.ErrNotStream.Remedy},
	{syscall.ECONNREFUSED, "nothing listens there: connection refused", "start it"},
	{syscall.EADDRNOTAVAIL, "this machine has no free port left for connections to it: add source addresses with kz:connect.source, or widen net.ipv4.ip_local_port_range", ""},
	{syscall.EMFILE, "this process has no file descriptor left: raise its limit (ulimit -n, LimitNOFILE)", ""},
	{syscall.ENFILE, "this machine has no file descriptor left: see fs.file-max", ""},
	{syscall.EAFNOSUPPORT, "it is unreachable: IPv6 is disabled on this host, or the host has no IPv6 address", "enable IPv6 (net.ipv6.conf.all.disable_ipv6), or use an IPv4 address"},
	{syscall.EHOSTUNREACH, "its host cannot be reached", hostRemedy},
	{syscall.ENETUNREACH, "there is no route to its network", hostRemedy},
	{syscall.ECONNRESET, "it reset the connection", "read its log"},
	{syscall.EPIPE, "it reset the connection", "read its log"},
	{syscall.ETIMEDOUT, "its host does not answer", hostRemedy},
	{os.ErrDeadlineExceeded, "it does not answer in time", "check whether it hangs, or a firewall drops connections to it"},
	{io.ErrUnexpectedEOF, "it closed the connection without a word", "read its log"},
	{io.EOF, "it closed the connection", "read its log"},
	{ErrNoneFree, ErrNoneFree.Error(), "add a backend, or raise kz:connect.maximum or kz:connect.rate"},
	{ErrBackedUp, ErrBackedUp.Error(), "add a backend, or make its handshakes faster"},
	{ErrUnknownName, ErrUnknownName.Error(), "add the name to DNS, or to this member's hosts file"},
}

const hostRemedy = "check that its host is up and reachable from this member"

// Remedy returns the advice for a message from [Reason], or "" if there is none to add.
func Remedy(message string) string {
	for _, r := range reasons {
		if r.words == message {
			return r.remedy
		}
	}
	return ""
}

// isReproducible reports whether any other connection would probably fail with err too. A rejected WebSocket handshake,
// for example, may be the fault of one client.
func isReproducible(err error) bool {
	if tlsReason(err) != "" {
		return true
	}
	for _, r := range reasons {
		if errors.Is(err, r.err) || err.Error() == r.words { // an error restored from a snapshot has only its text
			return true
		}
	}
	var network net.Error
	return errors.As(err, &network)
}

// Reason returns a message for operators that explains err.
func Reason(err error) string {
	if call := (*os.SyscallError)(nil); errors.As(err, &call) && call.Syscall == "bind" {
		return "a source address cannot be used (" + call.Err.Error() + "): check that this machine has every address in kz:connect.source"
	}
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			return r.words
		}
	}
	return cmp.Or(tlsReason(err), secrets.Hide(err.Error()))
}
