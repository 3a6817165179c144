// Package record remembers what operators want to know of the past: what happened to the gateway and
// whom it has turned away ([Journal]), how its figures went ([History]), what operators have done and
// who was not let in ([Audit]), and what all members of the cluster told lately ([News]).
//
// Everything here is bounded, is safe for any goroutine, and outlives a reload: types with Kept in their
// name may get more fields, and none changes its meaning.
package record
