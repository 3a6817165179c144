package cli

import (
	"fmt"
	"math"
)

// A successTable lists the share of successful clients of members or targets.
type successTable struct{ table }

func newSuccessTable(subject string) *successTable {
	return &successTable{table{titles: []string{subject, ">SUCCESS", "REASON"}}}
}

// addSuccess adds a row, unless no client has been reported.
func (s *successTable) addSuccess(name string, share *float64, reason string) {
	if share != nil {
		s.add(name, percentage(*share), reason)
	}
}

// print writes to standard error, because scripts read the first table by the position of its columns.
func (s *successTable) print(t *talk) {
	if len(s.rows) > 0 {
		_, _ = fmt.Fprintln(t.cmd.ErrOrStderr(), "\nRecent clients:")
		s.write(t.cmd.ErrOrStderr(), false)
	}
}

// percentage formats a share of whole thousandths, rounded down.
func percentage(share float64) string {
	thousandths := int(math.Round(share * 1000))
	return fmt.Sprintf("%d%%", thousandths/10)
}
