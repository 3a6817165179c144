package transport

import (
	"io"
	"testing"
)

type resettable struct {
	SpliceConn
	calls string
}

func (c *resettable) CloseWithReset() { c.calls += "reset " }
func (c *resettable) Close()          { c.calls += "close" }
func (c *resettable) Abort()          { c.calls += "abort" }

func TestClosedAfterDataDropsNothing(t *testing.T) {
	for err, want := range map[error]string{nil: "close", io.ErrUnexpectedEOF: "reset close"} {
		from, to := new(SpliceEnd), new(resettable)
		Splice(from, &SpliceEnd{Conn: to})
		if from.ClosedAfterData(err); to.calls != want {
			t.Errorf("%v: got %q, want %q", err, to.calls, want)
		}
	}
}
