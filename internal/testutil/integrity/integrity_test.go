package integrity

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestMarkRead(t *testing.T) {
	for name, tt := range map[string]struct {
		err  error
		want bool
	}{
		"wrong data":       {nil, true},
		"early end":        {io.ErrUnexpectedEOF, true},
		"reset":            {&net.OpError{Op: "read", Err: syscall.ECONNRESET}, true},
		"read deadline":    {&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, false},
		"context deadline": {fmt.Errorf("message 3: %w", context.DeadlineExceeded), false},
		"failed connect":   {&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, false},
	} {
		if got := MarkRead(tt.err) == Marker; got != tt.want {
			t.Errorf("%s: marked is %v, want %v", name, got, tt.want)
		}
	}
}
