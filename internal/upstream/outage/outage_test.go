package outage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// recording gives a backend and a function that answers the lines since the last
// call.
func recording() (*Stats, func() string) {
	var b bytes.Buffer
	noTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	log := slog.New(slog.NewTextHandler(&b, &slog.HandlerOptions{ReplaceAttr: noTime}))
	return New(log, "tcp://broker:1883"), func() string {
		defer b.Reset()
		return b.String()
	}
}

const refused = `level=WARN msg="back end failed" backend=tcp://broker:1883 reason="nothing listens there: connection refused" clients=`

// Clients that fail together make one line, a long outage one a minute, and its end
// another.
func TestOncePerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, lines := recording()
		defer b.Close()
		b.RecordSuccess()
		for range 500 {
			b.Failed(syscall.ECONNREFUSED, 1)
		}
		time.Sleep(firstLogDelay)
		synctest.Wait()
		if got, want := lines(), refused+"500\n"; got != want {
			t.Errorf("first\n%swant\n%s", got, want)
		}
		for range 600 {
			b.Failed(syscall.ECONNREFUSED, 2)
			time.Sleep(logInterval / 200)
		}
		synctest.Wait()
		if got := lines(); strings.Count(got, "\n") != 3 || strings.Count(got, refused) != 3 {
			t.Errorf("in three minutes\n%swant a line each", got)
		}
		b.RecordSuccess()
		b.RecordSuccess()
		if got, want := lines(), `level=INFO msg="back end works again" backend=tcp://broker:1883 after=3m1s`+"\n"; got != want {
			t.Errorf("at the end %q, want %q", got, want)
		}
		time.Sleep(3 * logInterval)
		synctest.Wait()
		if got := lines(); strings.Contains(got, "works") || strings.Count(got, "\n") > 1 {
			t.Errorf("afterwards %q", got)
		}
	})
}

// An outage that is over before its first line is still told, with its end.
func TestShortOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, lines := recording()
		defer b.Close()
		b.Failed(syscall.ECONNREFUSED, 1)
		b.RecordSuccess()
		time.Sleep(firstLogDelay)
		synctest.Wait()
		if got := lines(); !strings.HasPrefix(got, refused+"1\nlevel=INFO msg=\"back end works again\"") {
			t.Errorf("got %q", got)
		}
	})
}

// Connections that a backend ends in order are no trouble, but do not hide one.
func TestOrderlyEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, lines := recording()
		defer b.Close()
		b.Failed(io.EOF, 1)
		b.RecordSuccess()
		time.Sleep(firstLogDelay)
		synctest.Wait()
		if got, want := lines(), `level=INFO msg="back end ended connections" backend=tcp://broker:1883 reason="it closed the connection" clients=1`+"\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		b.Failed(syscall.ECONNREFUSED, 1)
		b.Failed(io.EOF, 1)
		time.Sleep(logInterval)
		synctest.Wait()
		if got, want := lines(), refused+"2\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestReason(t *testing.T) {
	for _, tt := range []struct {
		err       error
		want      string
		exhausted bool
	}{
		{fmt.Errorf("dial: %w", syscall.EADDRNOTAVAIL), "no free port", true},
		{fmt.Errorf("dial: %w", syscall.EAFNOSUPPORT), "unreachable: IPv6 is disabled", false},
		{os.NewSyscallError("socket", syscall.EMFILE), "no file descriptor", true},
		{fmt.Errorf("dial: %w", os.ErrDeadlineExceeded), "does not answer", false},
		{errors.New("its own words"), "its own words", false},
	} {
		if got := Reason(tt.err); !strings.Contains(got, tt.want) || Exhausted(tt.err) != tt.exhausted {
			t.Errorf("%v: %q, exhausted %v", tt.err, got, Exhausted(tt.err))
		}
	}
}
