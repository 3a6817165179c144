package checked

import "sync/atomic"

// A Ledger tracks the buffers that are taken from the pools. It is called on the goroutine that takes or returns a
// buffer.
type Ledger interface {
	Lent(b *[]byte)
	Returned(b *[]byte) // also called for a buffer that did not come from a pool
}

var ledger atomic.Pointer[Ledger]

// SetLedger makes l track all buffers from now on. With nil, the default, they are not tracked.
func SetLedger(l Ledger) { ledger.Store(&l) }

// Lend tells the ledger that b leaves its pool.
func Lend(b *[]byte) {
	if l := ledger.Load(); l != nil && *l != nil {
		(*l).Lent(b)
	}
}

// Return tells the ledger that the borrower has given b back.
func Return(b *[]byte) {
	if l := ledger.Load(); l != nil && *l != nil {
		(*l).Returned(b)
	}
}
