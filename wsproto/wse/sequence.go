package wse

import (
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// maxSequence is the largest sequence number: what a script can count exactly.
const maxSequence = 1<<53 - 1

// parseSequence parses X-Sequence-No or .ksn. The error is a
// [*http1.StatusError] 400.
func parseSequence(v []byte) (int64, error) {
	n, ok := http1.Decimal(v)
	if !ok || len(v) > 16 || n > maxSequence {
		return 0, badSequence(v)
	}
	return n, nil
}

func badSequence(v []byte) error { return refuse(fmt.Errorf("sequence number %.20q", v)) }

var errNoSequence = refuse(errors.New("request without a sequence number on a sequenced session"))

// A Sequence counts the requests of one direction of a session (protocol.md
// §6.6). The zero value belongs to a session whose create had no number: every
// request fits. It occupies 8 bytes.
type Sequence struct{ next int64 }

// newSequence starts after a create with number n.
func newSequence(n int64) Sequence { return Sequence{n + 1} }

// on reports whether the session is sequenced.
func (s *Sequence) on() bool { return s.next > 0 }

// Advance takes the number of the next request; present is false when it had
// none. Numbers are never repeated: an error (400) means the session must be
// reset.
func (s *Sequence) Advance(n int64, present bool) error {
	switch {
	case !s.on():
		return nil
	case !present:
		return errNoSequence
	case n != s.next:
		return refuse(fmt.Errorf("sequence number %d, want %d", n, s.next))
	}
	s.next++
	return nil
}
