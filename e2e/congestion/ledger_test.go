//go:build linux

package congestion

import (
	"fmt"
	"strings"
	"time"

	"github.com/gobwas/ws"
)

// An account is what one endpoint sent, received and was told. The time of what has not happened is zero.
type account struct {
	sent      []message   // including one whose write failed
	sentBytes int         // of the messages that were written in full
	sentAt    []time.Time // when each of those was
	playedAt  time.Time   // when it ran out of steps

	received      []message
	receivedBytes int
	firstCorrupt  int // the first message with wrong content, counted from 1; 0 is none
	missedPong    bool

	closedWith  ws.StatusCode // the code of its own Close
	closedAt    time.Time
	closedFirst bool          // its Close was not an answer
	told        ws.StatusCode // the code that it received, or 1006
	toldAt      time.Time
	finishedAt  time.Time

	readErr, writeErr error
}

// bytesSentBefore returns the size of the messages that were written in full before t.
func (a account) bytesSentBefore(t time.Time) (n int) {
	for i, at := range a.sentAt {
		if at.Before(t) {
			n += a.sent[i].size
		}
	}
	return n
}

// A ledger has both accounts of one run of a script.
type ledger struct {
	*script
	clientSaw, backendSaw account // the same for an echo
	startedAt             time.Time
	actedAt               time.Time // when the operator's action began
	hung                  bool
	openErr               error // why the script could not begin
}

func (l *ledger) String() string {
	lines := []string{l.script.String(), l.describe("client", l.client, l.clientSaw)}
	if l.path.backend != noBackend {
		lines = append(lines, l.describe("backend", l.backend, l.backendSaw))
	}
	if l.action != noAction {
		lines[0] += "; the action began at " + l.clock(l.actedAt)
	}
	return strings.Join(lines, "\n")
}

func (l *ledger) describe(name string, r role, a account) string {
	text := fmt.Sprintf("%s (%v): sent %d (%d B), received %d (%d B)", name, r, len(a.sent), a.sentBytes, len(a.received), a.receivedBytes)
	if a.closedFirst {
		text += fmt.Sprintf(", closed with %d at %s", a.closedWith, l.clock(a.closedAt))
	}
	if a.told != 0 {
		text += fmt.Sprintf(", told %d at %s", a.told, l.clock(a.toldAt))
	}
	if !a.closedFirst && !a.closedAt.IsZero() {
		text += ", answered at " + l.clock(a.closedAt)
	}
	if a.readErr != nil {
		text += fmt.Sprintf(" [%v]", a.readErr)
	} else if a.writeErr != nil {
		text += fmt.Sprintf(" [%v]", a.writeErr)
	}
	return text
}

func (l *ledger) clock(t time.Time) string {
	return fmt.Sprintf("%.2f s", t.Sub(l.startedAt).Seconds())
}
