// Package checked finds memory that is used after its release. The race detector cannot, since the old and the new user
// of a buffer usually run on the same event loop. In a build with the tag "checked":
//
//   - Read buffers, scratch memory and released buffers are overwritten with a fill pattern ([Fill], [Scope]).
//   - Released buffers and structs wait in a bounded quarantine, which reports a second release and a write ([HoldBuffer], [Hold]).
//   - The fill pattern is reported in output ([Inspect]) and in the input of a parser ([InspectInput]).
//
// The calls in the product are guarded by the constant [Enabled], so that other builds contain none of this:
//
//	handler.Data(p)
//	if checked.Enabled {
//		checked.Fill(p)
//	}
//
// A buffer that is never released is no fault: the garbage collector frees it. A [Ledger] can find those that it does
// not. All functions are safe for any goroutine.
package checked
