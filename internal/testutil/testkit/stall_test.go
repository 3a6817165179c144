package testkit

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryIfStalledReportsRefusalsAndHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, delay := range []time.Duration{0, 2 * setupTimeout} {
			calls := 0
			_, err := RetryIfStalled(t, func() (int, error) {
				calls++
				time.Sleep(delay)
				return 0, io.EOF
			})
			if calls != 1 || !errors.Is(err, io.EOF) {
				t.Errorf("a failure after %v: got %d calls and %v, want one and its error", delay, calls, err)
			}
		}
	})
}
