package report

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// MishapTime is how long something may fail until an alarm is raised: it may only be restarted.
const MishapTime = 5 * time.Second

// Excerpt is the beginning of what a client sent, as much as belongs in a log.
func Excerpt(b []byte) string { return string(excerpt(b)) }

func excerpt(b []byte) []byte { return b[:min(len(b), 256)] }

// Place is where something stands in the configuration, as editors take it.
func Place(at conf.Pos) string { return fmt.Sprintf("%s:%d", at.File, at.Line) }

// Address is an address for people: a pipe has a URI instead, and a Unix socket its path. That of a connection that has ended may be unknown.
func Address(addr netip.AddrPort) string {
	return string(appendAddress(make([]byte, 0, addressBytes), addr))
}

// addressBytes has room for an IPv6 address with a zone and a port.
const addressBytes = 64

func appendAddress(dst []byte, addr netip.AddrPort) []byte {
	if !addr.IsValid() {
		return append(dst, "unknown"...)
	}
	if name := engine.PipeName(addr); name != "" {
		return append(dst, conf.Bind{Pipe: name}.Socket()...)
	}
	if path := unixsock.Path(addr); path != "" {
		return append(append(dst, unixsock.Prefix...), path...)
	}
	return addr.AppendTo(dst)
}

// Path is path as far as others may read it: what stands behind "/;e/" or ";s/" is the
// key to a session.
func Path(path string) string { return string(publicPath([]byte(path))) }

func publicPath(path []byte) []byte {
	if i := bytes.IndexByte(path, ';'); i >= 0 {
		path = path[:min(len(path), i+len(";e/"))]
	}
	return excerpt(path)
}

// RemedyAt says what to do about a reason for which something fails that stands in the configuration.
func RemedyAt(reason, what string, at conf.Pos) string {
	remedy := cmp.Or(outage.Remedy(reason), "check that server")
	return fmt.Sprintf("%s; %s is at %s", remedy, what, Place(at))
}

// Finding makes a finding of [admin.Doctor].
func Finding(severity api.Severity, remedy, format string, args ...any) api.Finding {
	return api.Finding{Severity: severity, Text: secrets.Hide(fmt.Sprintf(format, args...)), Remedy: remedy}
}

// Number is 1 for true, in a metric.
func Number(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// Without gives what of list is not in others.
func Without(list, others []string) []string {
	unwanted := make(map[string]bool, len(others))
	for _, s := range others {
		unwanted[s] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return unwanted[s] })
}
