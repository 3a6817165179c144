// Package integrity marks the test failures that report lost, duplicated, reordered or corrupted data. CI never
// tolerates a failed test whose output has the marker, even if the test passes when it is repeated.
//
//	t.Errorf(integrity.Marker+"got message %d, want %d", got, want)
//
// A timeout or a failed connect gets no marker, and a check that passes never prints it.
package integrity

import (
	"errors"
	"net"
)

// Marker begins the message of such a failure.
const Marker = "DATA INTEGRITY: "

// MarkIf returns [Marker] if violated is true, for a check that can also fail for other reasons.
func MarkIf(violated bool) string {
	if violated {
		return Marker
	}
	return ""
}

// MarkRead returns [Marker] for a read that did not yield the expected data, unless its error is a timeout or a failed
// connect. A connection that ends early has lost data. err may be nil.
func MarkRead(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return ""
	}
	cause, ok := errors.AsType[net.Error](err)
	return MarkIf(!ok || !cause.Timeout())
}
