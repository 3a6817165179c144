package dialer

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
)

type closeRecorder struct {
	session.Ignore
	err error
}

func (r *closeRecorder) Closed(err error) { r.err = err }

func TestResetTLSHandshakeIsADropOnlyDuringPacing(t *testing.T) {
	for _, c := range []struct {
		isPaced, isDropped bool
		repeats            int
	}{{}, {isPaced: true, isDropped: true}, {isPaced: true, repeats: 3}} {
		synctest.Test(t, func(t *testing.T) {
			var pacer pacing.Pacer
			var above closeRecorder
			s := handshakingConn{handler: &above, pacing: pacer.Begin(time.Time{}, time.Time{})}
			s.pacing.Repeats = c.repeats
			if c.isPaced {
				other := pacer.Begin(time.Time{}, time.Time{}).Watch(0)
				_ = other.Rejected()
			}
			s.Closed(syscall.ECONNRESET)
			if errors.As(above.err, new(*pacing.DroppedError)) != c.isDropped {
				t.Errorf("%+v: got %v", c, above.err)
			}
		})
	}
}
