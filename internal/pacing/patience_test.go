package pacing

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPatientSemaphoreKeepsItsOrderUntilAClientGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, served := NewPatientSemaphore(0), make(chan int)
		for i := range 5 {
			go func() {
				if s.AcquireUnless(t.Context().Done(), nil) {
					served <- i
				}
			}()
			time.Sleep(time.Minute)
		}
		giveUpAfter := func(d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			s.AcquireUnless(ctx.Done(), nil)
		}
		wantNext := func(when string, want int) {
			s.Release()
			if got := <-served; got != want {
				t.Errorf("%s: served client %d, want %d", when, got, want)
			}
		}
		wantNext("while all wait", 0)
		giveUpAfter(MaxQueueDelay / 2)
		wantNext("after one has left at once", 1)
		giveUpAfter(MaxQueueDelay)
		wantNext("after one has given up", 4)
		time.Sleep(impatientFor)
		wantNext("later", 2)
	})
}

func TestHalfClosedClientIsNotOvertakenForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, served, halfClosed := NewPatientSemaphore(0), make(chan bool), make(chan struct{})
		wait := func(halfClosed chan struct{}) {
			if s.AcquireUnless(t.Context().Done(), halfClosed) {
				served <- halfClosed != nil
			}
		}
		go wait(halfClosed)
		time.Sleep(time.Second)
		close(halfClosed)
		for i := range overtakesPerHalfClose + 1 {
			go wait(nil)
			synctest.Wait()
			s.Release()
			if got, want := <-served, i == overtakesPerHalfClose; got != want {
				t.Errorf("turn %d: served the half-closed client: %t, want %t", i, got, want)
			}
		}
	})
}
