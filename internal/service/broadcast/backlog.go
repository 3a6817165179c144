package broadcast

import "github.com/kzfast/kzfast/internal/session"

// A backlog holds the latest bursts for the slow subscribers of a loop: one
// list for all of them, in which each has its own position. It takes as much
// memory as one subscriber may, however many there are.
//
//	bursts   17  18  19  20  21
//	             ▲       ▲
//	             a       b      a and b go on here when they have read enough
//
// Bursts are numbered, and a subscriber whose next one is not there any more has
// more than its limit to read.
type backlog struct {
	bursts []*session.Shared
	first  uint64 // number of bursts[0]
	size   int    // bytes of bursts
}

func (b *backlog) end() uint64                      { return b.first + uint64(len(b.bursts)) }
func (b *backlog) at(number uint64) *session.Shared { return b.bursts[number-b.first] }

// add appends m and drops the oldest bursts above limit; m stays in any case.
func (b *backlog) add(m *session.Shared, limit int) {
	b.bursts = append(b.bursts, m)
	b.size += m.Len()
	for b.size > limit && len(b.bursts) > 1 {
		b.size -= b.bursts[0].Len()
		b.bursts[0] = nil
		b.bursts = b.bursts[1:]
		b.first++
	}
}

// empty drops everything; numbers go on.
func (b *backlog) empty() { *b = backlog{first: b.end()} }
