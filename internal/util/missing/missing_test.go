package missing

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func newResources() *Resources { return New(slog.New(slog.DiscardHandler)) }

func TestResourceThatOpensIsNeverMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newResources()
		attempted := s.Open(t.Context(), Resource{Open: func() error { time.Sleep(slowOpenTimeout / 2); return nil }})
		if list := s.List(); list != nil {
			t.Errorf("during the first attempt: %v", list)
		}
		<-attempted
		time.Sleep(time.Minute)
		if list := s.List(); list != nil {
			t.Errorf("afterwards: %v", list)
		}
	})
}

func TestResourceIsRetriedUntilItOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int32
		var repaired atomic.Bool
		s := newResources()
		Await(s.Open(t.Context(), Resource{Name: "the log", Open: func() error {
			attempts.Add(1)
			if !repaired.Load() {
				return fs.ErrPermission
			}
			return nil
		}}))
		if list := s.List(); len(list) != 1 || list[0].Name != "the log" || !errors.Is(list[0].Err, fs.ErrPermission) {
			t.Fatalf("got %v, want the log with its error", list)
		}
		time.Sleep(time.Minute)
		if n := attempts.Load(); n < 30 || n > 40 {
			t.Errorf("%d attempts in a minute, want one every 2 s after the first few", n)
		}
		repaired.Store(true)
		time.Sleep(maxDelay)
		last := attempts.Load()
		if list := s.List(); list != nil {
			t.Errorf("after the repair: %v", list)
		}
		time.Sleep(time.Minute)
		if attempts.Load() != last {
			t.Error("an open resource was opened again")
		}
	})
}

func TestAttemptThatHangsHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began, release := newResources(), time.Now(), make(chan struct{})
		Await(s.Open(t.Context(), Resource{Open: func() error { <-release; return nil }}))
		if took := time.Since(began); took != AwaitTimeout {
			t.Errorf("waited for %v, want %v", took, AwaitTimeout)
		}
		time.Sleep(slowOpenTimeout)
		if list := s.List(); len(list) != 1 || !errors.Is(list[0].Err, errSilent) {
			t.Errorf("got %v, want a silent resource", list)
		}
		close(release)
		synctest.Wait()
		if list := s.List(); list != nil {
			t.Errorf("after the response: %v", list)
		}
	})
}

func TestUnwantedResourceIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s := newResources()
		<-s.Open(ctx, Resource{Open: func() error { return fs.ErrNotExist }})
		cancel()
		if list := s.List(); list != nil {
			t.Errorf("got %v", list)
		}
		synctest.Wait()
		if len(s.pending) != 0 {
			t.Error("it is still retried")
		}
	})
}

func TestDoWaitsUntilTheResourceWorksOrIsNotWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, repairedAt := newResources(), time.Now().Add(time.Minute)
		r := Resource{Open: func() error {
			if time.Now().Before(repairedAt) {
				return fs.ErrPermission
			}
			return nil
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Do(ctx, r); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a deadline: %v", err)
		}
		if err := s.Do(t.Context(), r); err != nil || time.Now().Before(repairedAt) || s.List() != nil {
			t.Errorf("got %v at %v, and missing are %v", err, time.Now(), s.List())
		}
	})
}
