package runclock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// inBubble runs a test with a clock that skips pauses. Nothing reads it periodically, so a sleep is a pause.
func inBubble(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	defer latest.Store(nil)
	synctest.Test(t, func(t *testing.T) {
		latest.Store(&reading{at: time.Now()})
		test(t)
	})
}

func TestAGapCountsForAtMostMaxGap(t *testing.T) {
	const gaps = 10
	for _, gap := range []time.Duration{time.Millisecond, recordPeriod, MaxGap, MaxGap + 1, 9 * time.Second, 24 * time.Hour} {
		inBubble(t, func(t *testing.T) {
			began := Now()
			for range gaps {
				time.Sleep(gap)
				Now()
			}
			if got, want := Since(began), gaps*min(gap, MaxGap); got != want || Paused() != gaps*gap-want {
				t.Errorf("gaps of %v: the clock has run for %v and stood for %v, want it to run for %v", gap, got, Paused(), want)
			}
			if left := Until(FromReal(time.Now().Add(time.Second))); left != time.Second {
				t.Errorf("gaps of %v: a real deadline in 1s is %v away", gap, left)
			}
		})
	}
}

func TestAnIdleProcessLosesNoTime(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		go Watch(t.Context())
		if time.Sleep(time.Hour); Paused() != 0 {
			t.Errorf("the clock has stood for %v", Paused())
		}
	})
}

func TestTimeoutOutlastsAPause(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const timeout = 5 * time.Second
		ctx, cancel := WithTimeout(t.Context(), timeout)
		defer cancel()
		child, cancelChild := context.WithCancel(ctx)
		defer cancelChild()

		time.Sleep(timeout)
		synctest.Wait()
		if left, _ := Left(child); ctx.Err() != nil || left != timeout-MaxGap {
			t.Fatalf("after the pause: %v, with %v left", ctx.Err(), left)
		}
		go Watch(t.Context())
		resumed := time.Now()
		<-child.Done()
		if took := time.Since(resumed); took != timeout-MaxGap {
			t.Errorf("it ended %v after the pause, want %v", took, timeout-MaxGap)
		}
		for _, err := range []error{ctx.Err(), child.Err(), context.Cause(ctx), context.Cause(child)} {
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the error is %v", err)
			}
		}
	})
}

func TestTimeoutEndsWithItsParent(t *testing.T) {
	parent, cancelParent := WithTimeout(t.Context(), time.Hour)
	ctx, cancel := WithTimeout(parent, 2*time.Hour)
	defer cancel()
	if left, isLimited := Left(ctx); !isLimited || left > time.Hour {
		t.Errorf("Left = %v, %v; want the parent's hour", left, isLimited)
	}
	cancelParent()
	if <-ctx.Done(); !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("the error is %v", ctx.Err())
	}
}
