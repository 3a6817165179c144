package outage

import (
	"errors"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// The new process knows what this one does, also what the operator has yet to be
// told.
func TestFiguresGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, _ := recording()
		before.Connected(time.Second)
		before.Refused(errors.New("strange"))
		before.Refused(syscall.ECONNREFUSED)
		before.Failed(syscall.ECONNREFUSED, 3)
		before.Probed(syscall.ECONNREFUSED)
		kept := Snapshot([]*Stats{before})
		before.Close()

		after, lines := recording()
		defer after.Close()
		Restore([]*Stats{after}, kept)
		after.Opened()
		if want, got := before.Summary(), after.Summary(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if _, sum := after.ConnectTimes(); sum != 1 {
			t.Errorf("connects took %v s, want 1", sum)
		}
		time.Sleep(firstLogDelay)
		synctest.Wait()
		if got, want := lines(), refused+"3\n"; got != want {
			t.Errorf("the operator reads %q, want %q", got, want)
		}
		after.RecordSuccess()
		if got := lines(); !strings.Contains(got, "works again") {
			t.Errorf("the operator reads %q at the end of the outage", got)
		}
	})
}
