package outage

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"testing"
	"time"
)

func TestFigures(t *testing.T) {
	b := New(slog.New(slog.DiscardHandler), "tcp://broker:1883")
	defer b.Close()
	b.Connected(time.Millisecond)
	b.Connected(time.Millisecond)
	b.Ended()
	if f := b.Summary(); !f.Up || f.Connections != 1 || f.Connects[OK] != 2 || f.Error != "" {
		t.Errorf("well: %+v", f)
	}
	for _, err := range []error{
		fmt.Errorf("dial: %w", syscall.ECONNREFUSED), syscall.ETIMEDOUT, fmt.Errorf("dial: %w", os.ErrDeadlineExceeded),
		x509.UnknownAuthorityError{}, ErrNoHandshake, errors.New("else"),
	} {
		b.Refused(err)
	}
	f := b.Summary()
	if f.Up || f.Connects != [numResults]uint64{OK: 2, Refused: 1, Timeout: 2, TLS: 2, Other: 1} || f.Error != "else" || f.ErrorAt.IsZero() {
		t.Errorf("after failures: %+v", f)
	}
	b.Probed(syscall.ECONNREFUSED)
	b.RecordSuccess()
	if f := b.Summary(); !f.Up || f.Probes != [2]uint64{1, 0} {
		t.Errorf("works again: %+v", f)
	}
	b.Probed(syscall.ECONNREFUSED)
	if b.Summary().Up {
		t.Error("up after a failed probe")
	}
	b.Probed(nil)
	if f := b.Summary(); !f.Up || f.Probes != [2]uint64{2, 1} {
		t.Errorf("after a good probe: %+v", f)
	}
}
