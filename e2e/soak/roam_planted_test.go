//go:build linux

package soak

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// missingFence lets the messages of a displaced connection reach the backend.
var missingFence = []harness.Change{
	{File: "internal/session/resume/socketlink.go", Before: "s.dropLink().Abort()", After: "s.dropLink().SetLinkReceiver(unfenced{socket: s})"},
	{File: "internal/session/resume/socketlink.go", Before: "type socketLink Socket\n", After: `type socketLink Socket

type unfenced struct {
	websocket.DiscardLink
	socket *Socket
}

func (u unfenced) Frame(_ session.Channel, f *wsproto.Frame) {
	if _, isControl := u.socket.controlIn(f); !isControl && u.socket.State == session.StateOpen {
		u.socket.receive(f, false)
	}
}
`},
}

// The faults of the drill double a message if a displaced connection is not fenced.
//
//ci:slow
func TestRoamFindsMissingFence(t *testing.T) {
	t.Parallel()
	w := &roamCrowd{roamCluster: newRoamCluster(t, roamSpec{members: 2, program: harness.LaterRelease(t, "99.8.0", missingFence...)})}
	var faults roamFaults
	for range 4 {
		for _, kind := range roamKinds() {
			w.add(kind, w.Members[0], &faults, w.wantNoError)
		}
	}
	isOutOfOrder := func(failure string) bool {
		return strings.Contains(failure, integrity.Marker) && strings.Contains(failure, "the backend got")
	}
	if !harness.Holds(harness.Patience, func() bool { return slices.ContainsFunc(w.failed(), isOutOfOrder) }) {
		t.Errorf("no backend has noticed %d late writes; failures: %q", faults[faultLate].Load(), w.failed())
	}
}
