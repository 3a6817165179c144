//go:build linux

package congestion

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// unansweredBound lies between a few close timeouts and the 30 s more that a peer with a backlog gets.
const unansweredBound = 15 * time.Second

// An endpoint that never reads, and perhaps keeps writing, delays the end of its peer only in proportion to what it was sent.
func TestEndpointsThatNeverAnswer(t *testing.T) {
	harness.Kzfast(t)
	t.Parallel()
	tests := make(map[string]func(*testing.T))
	for _, top := range []topology{oneGateway, relayed, tunneled} {
		for _, a := range []action{noAction, upgrade, drain, kick} {
			d := deployment{topology: top, action: a, actsOnBack: top == relayed && a != noAction}
			tests[fmt.Sprintf("topology %d/%s", top, a)] = func(t *testing.T) {
				ledgers, _ := playBatch(t, unansweredScripts(d))
				for _, l := range ledgers {
					if err := l.checkUnanswered(); err != nil {
						t.Errorf("%v\n%v", err, l)
					}
				}
			}
		}
	}
	runSideBySide(t, tests)
}

// unansweredScripts returns a script for each path, side, behavior and number of messages to that side. The other side closes,
// unless the operator does.
func unansweredScripts(d deployment) (list []*script) {
	message := step{kind: sendMessage, message: message{size: replyBytes}, fragments: 1}
	ticks := slices.Repeat([]step{message, {kind: sleep, pause: 100 * time.Millisecond}}, 600)
	for _, p := range slices.Compact(slices.Clone(paths)) {
		// Without an operator, an http.proxy leaves the closing handshake to its ends.
		if p.topology != d.topology || !p.hasWebSocketPeer() || p.service == "http.proxy" && !d.action.closes() {
			continue
		}
		for variant := range 8 {
			s := &script{number: len(list), deployment: d, path: p, lead: time.Second}
			deaf, other := &s.client, &s.backend
			if variant&1 != 0 && !d.action.closes() { // an operator closes the client first, so only the backend can be kept waiting
				deaf, other = other, deaf
			} else if variant&1 != 0 || p.client == emulatedClient { // whose library always reads
				continue
			}
			if deaf.neverReads = true; variant&2 != 0 {
				deaf.steps = ticks
			}
			if variant&4 != 0 {
				other.steps = []step{message}
			}
			if !d.action.closes() {
				other.steps = append(other.steps, step{kind: sendClose, code: ownCloseCode})
			}
			list = append(list, s)
		}
	}
	return list
}

func (l *ledger) checkUnanswered() error {
	reader := l.clientSaw
	if l.client.neverReads {
		reader = l.backendSaw
	}
	hasCodes := l.path.client != emulatedClient && reader.closedFirst
	switch waited := reader.toldAt.Sub(l.startedAt); {
	case l.openErr != nil:
		return l.openErr
	case reader.toldAt.IsZero() || waited > unansweredBound:
		return fmt.Errorf("the end that reads was not closed within %v", unansweredBound)
	case hasCodes && len(reader.sent) == 0 && reader.told != ownCloseCode:
		return fmt.Errorf("told %d, although there was nothing to confirm", reader.told)
	case hasCodes && len(reader.sent) > 0 && reader.told == ownCloseCode:
		return fmt.Errorf("told %d, although its message was never read", reader.told)
	}
	return nil
}
