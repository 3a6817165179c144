package session

import (
	"errors"
	"net/netip"
	"slices"
	"testing"
)

// A fullTape has every optional method that a wrapper passes on, and records the calls.
type fullTape struct {
	tape
	calls []string
}

func (t *fullTape) called(method string) bool { t.calls = append(t.calls, method); return true }

func (t *fullTape) HasEOF() bool                     { return t.called("HasEOF") }
func (t *fullTape) Sending() bool                    { return t.called("Sending") }
func (t *fullTape) CheckReset() bool                 { return t.called("CheckReset") }
func (t *fullTape) Retired() bool                    { return t.called("Retired") }
func (t *fullTape) Verify()                          { t.called("Verify") }
func (t *fullTape) Control(func(fd int) error) error { t.called("Control"); return nil }
func (t *fullTape) LocalAddr() netip.AddrPort        { t.called("LocalAddr"); return t.RemoteAddr() }

type fullTransport interface {
	Accepted
	Outgoing
}

// throttledDatagrams stacks both wrappers of this package on t, as for a limited UDP client behind a tunnel.
func throttledDatagrams(t Transport) fullTransport {
	return newThrottle(&datagramStream{Layer: Layer{t}}, Ignore{}, reads)
}

func TestWrappersPassOptionalMethodsOn(t *testing.T) {
	below := new(fullTape)
	w := throttledDatagrams(below)
	if !w.HasEOF() || !w.Sending() || !w.CheckReset() || !w.Retired() || w.Control(nil) != nil || !w.LocalAddr().IsValid() {
		t.Error("a result of the transport below is lost")
	}
	w.Verify()
	want := []string{"HasEOF", "Sending", "CheckReset", "Retired", "Control", "LocalAddr", "Verify"}
	if !slices.Equal(below.calls, want) {
		t.Errorf("the transport below got %v, want %v", below.calls, want)
	}
}

func TestWrappersOfABareTransportDoNothing(t *testing.T) {
	w := throttledDatagrams(struct{ Transport }{})
	w.Verify()
	if w.HasEOF() || w.Sending() || w.CheckReset() || w.Retired() || w.LocalAddr().IsValid() || !errors.Is(w.Control(nil), errors.ErrUnsupported) {
		t.Error("a wrapper reports what the transport below cannot know")
	}
}
