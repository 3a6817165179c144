package cli

import (
	"fmt"
	"math"
)

// A successTable lists the success rate of the recent clients of members or targets.
type successTable struct{ table }

func newSuccessTable(subject string) *successTable {
	return &successTable{table{titles: []string{subject, ">SUCCESS", "REASON"}}}
}

// addSuccess adds a row, unless share is nil because no clients have been reported.
func (s *successTable) addSuccess(name string, share *float64, reason string) {
	if share != nil {
		s.add(name, percentage(*share), reason)
	}
}

// print prints the table to standard error, because scripts parse the columns of the table on standard output.
func (s *successTable) print(t *talk) {
	if len(s.rows) > 0 {
		_, _ = fmt.Fprintln(t.cmd.ErrOrStderr(), "\nRecent clients:")
		s.write(t.cmd.ErrOrStderr(), false)
	}
}

// percentage formats share, a multiple of 0.001, as a percentage, rounded down.
func percentage(share float64) string {
	thousandths := int(math.Round(share * 1000))
	return fmt.Sprintf("%d%%", thousandths/10)
}
