// Package takeover puts another program in the place of this one and hands it open files and bytes, so that
// its clients notice nothing. The process keeps its id (docs/dev/decisions.md, "An upgrade re-executes the process"), and yet we
// speak of the old and the new process.
//
//	old process                          new process
//	Replace ── state, open files ──▶ Received ── Commit, when it can go on
//	   ▲                                 │
//	   └────── the same state ── Return ─┘     when it cannot
package takeover

import "errors"

// ErrUnsupported says that this system cannot do it.
var ErrUnsupported = errors.New("a running process can be replaced on Linux only; restart it instead")

// A Received is what the old process has left.
type Received struct {
	State []byte
	// Returned says that the new process has given everything back: it could not go on, and
	// Why.
	Returned bool
	Why      string

	memory int // the state
	before int // the program of the old process
	shared int // see [Received.Share]; 0 for none
}
