// Package broadcast sends the messages of one back end to every client
// (protocol.md §8.4).
//
//	back end ──▶ source ──▶ burst ──┬─ post ─▶ hub of loop 0 ──▶ its subscribers
//	             (one loop)         └─ post ─▶ hub of loop 1 ──▶ ...
//
// Everything that arrives in one turn of a loop becomes one burst, or several
// of 256 KiB. It is encoded once for each framing and handed to each loop in
// one task; a subscriber costs one write per burst, whatever the number of
// messages in it, and nothing is allocated for it.
//
// A hub serves a few hundred subscribers in one turn of its loop. The bursts that
// arrive during such a pass are joined and share the next one, so a hub that cannot
// keep up writes more at a time instead of falling further behind.
//
// A source that is faster than the loops is paused: at most about a megabyte of
// what it has published waits to be delivered. Without subscribers messages are
// dropped at once.
//
// A slow subscriber does not hold up the others: the messages it has yet to get
// wait in the backlog of its hub, which all slow subscribers share. When they
// exceed its limit it is disconnected or, with DropOldest, misses the oldest
// messages.
package broadcast
