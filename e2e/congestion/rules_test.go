//go:build linux

package congestion

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gobwas/ws"
)

// A rule names a way in which a run can differ from a direct connection.
type rule string

const (
	corrupt   rule = "corrupt"    // what arrived is not the beginning of what was sent
	lostUp    rule = "lost-up"    // the backend lacks what the client sent before its Close
	lostDown  rule = "lost-down"  // the client lacks what the backend sent before its Close
	backlog   rule = "backlog"    // the gateway's own Close overtook messages that were sent before the operator's action
	silent    rule = "silent"     // bytes were lost, and both ends saw a regular end
	wrongCode rule = "close-code" // the ends were told different codes, or one that nobody sent
	noPong    rule = "no-pong"    // the latest ping of an open connection got no pong
	cut       rule = "cut"        // the connection failed while it was open and both ends made progress
	hang      rule = "hang"       // nothing moved any more, and the connection did not end
)

// deadlineMargin is how long before the deadline of a shutdown a gateway may begin to cut connections.
const deadlineMargin = 500 * time.Millisecond

// A finding is a broken rule.
type finding struct {
	*ledger
	rule   rule
	detail string
}

func (f finding) isDataLoss() bool {
	return slices.Contains([]rule{corrupt, lostUp, lostDown, backlog, silent}, f.rule)
}

// A direction is the stream from one end to the other.
type direction struct {
	lost     rule
	receiver string
	from, to account
}

func (l *ledger) directions() []direction {
	up := direction{lostUp, "backend", l.clientSaw, l.backendSaw}
	down := direction{lostDown, "client", l.backendSaw, l.clientSaw}
	if l.path.backend == noBackend || l.path.backend == feedBackend {
		return []direction{down}
	}
	return []direction{up, down}
}

// findings applies the rules. A cut or a hang explains the losses and codes that follow, so those are left out.
func (l *ledger) findings() (list []finding) {
	add := func(r rule, format string, args ...any) {
		list = append(list, finding{l, r, fmt.Sprintf(format, args...)})
	}
	for _, d := range l.directions() {
		if n := l.firstWrongMessage(d); n > 0 {
			add(corrupt, "message %d at the %s is not what was sent", n, d.receiver)
		}
		if n := l.silentlyLost(d); n > 0 {
			add(silent, "the %s lacks %d bytes, and neither end got an error", d.receiver, n)
		}
	}
	if l.clientSaw.missedPong {
		add(noPong, "the client's latest ping got no pong")
	}
	if l.backendSaw.missedPong && l.path.backend != noBackend {
		add(noPong, "the backend's latest ping got no pong")
	}
	switch {
	case l.hung:
		add(hang, "the connection did not end")
		return list
	case l.action.isRevocation() && l.endedAfter(l.actedAt):
		return list
	case l.wasCutWhileOpen():
		add(cut, "the connection ended although nobody had closed it")
		return list
	}
	for _, d := range l.directions() {
		broken, owed := d.lost, d.from.sentBytes
		if l.wasClosedFirstByGateway(d) {
			broken, owed = backlog, d.from.bytesSentBefore(l.actedAt.Add(-l.transitTime(d)))
		}
		if d.to.closedFirst && len(d.to.sent) == 0 { // it has nothing to confirm, and does not wait for a sender that pauses
			owed = min(owed, d.from.bytesSentBefore(d.to.toldAt))
		}
		if missing := owed - d.to.receivedBytes; missing > 0 && l.mustDeliver(d) && !l.isExcusedLoss(d) && !l.hasOutlastedTheWait(broken, d) {
			add(broken, "the %s lacks %d of %d bytes", d.receiver, missing, owed)
		}
	}
	if !l.hasRightCodes() {
		add(wrongCode, "want one code of %v at both ends", l.sentCodes())
	}
	return list
}

// silentlyLost returns how many bytes of d were lost with a success at both ends. No other rule's exception applies. Only a
// WebSocket that has closed is owed less: KAAZING's library reads no more, and any other closes its socket at the answer,
// which a gateway may give for a sender that pauses.
func (l *ledger) silentlyLost(d direction) int {
	hasSucceeded := func(a account) bool {
		return a.writeErr == nil && (a.told == ws.StatusNormalClosure || a.told == ws.StatusNoStatusRcvd || a.told >= 3000)
	}
	if len(l.directions()) == 1 || !hasSucceeded(d.from) || !hasSucceeded(d.to) {
		return 0
	}
	owed := d.from.sentBytes
	switch {
	case !d.to.closedFirst, d.lost == lostUp && l.path.backend == tcpBackend:
	case d.lost == lostDown && l.path.client == emulatedClient:
		owed = 0
	default:
		owed = d.from.bytesSentBefore(d.to.closedAt)
	}
	return owed - d.to.receivedBytes
}

// firstWrongMessage counts from 1, and returns 0 if all that arrived was sent.
func (l *ledger) firstWrongMessage(d direction) int {
	switch {
	case d.to.firstCorrupt > 0:
		return d.to.firstCorrupt
	case errors.Is(d.to.readErr, errProtocol):
		return len(d.to.received) + 1
	case l.path.backend == tcpBackend: // it has no message boundaries
		return 0
	}
	for i, m := range d.to.received {
		if i >= len(d.from.sent) || m != d.from.sent[i] {
			return i + 1
		}
	}
	return 0
}

// mustDeliver reports whether all of a direction is owed. Between two WebSockets it is.
func (l *ledger) mustDeliver(d direction) bool {
	isLeftByGateway := l.wasClosedByGateway()
	switch {
	case l.path.backend == noBackend: // no echo can follow the gateway's own Close
		return !isLeftByGateway || l.clientSaw.closedFirst && l.clientSaw.told == l.clientSaw.closedWith
	case l.path.backend == feedBackend: // the feed's last pong shows that the gateway had all messages
		return !l.clientSaw.closedFirst && !d.from.playedAt.IsZero() && d.from.playedAt.Before(l.actedAt)
	case l.path.backend == tcpBackend && d.lost == lostUp: // a FIN ends both directions
		return !l.backendSaw.closedFirst
	case l.path.backend == tcpBackend:
		return !l.clientSaw.closedFirst && !isLeftByGateway
	case l.path.client == emulatedClient && d.lost == lostDown: // the library discards messages after its Close
		return !l.clientSaw.closedFirst
	}
	return true
}

// wasClosedFirstByGateway reports whether the gateway began its closing handshakes with the receiver of d. No message may
// follow that Close (RFC 6455 §5.5.1), and the sender has not heard of it yet. So one direction of a stop cannot be complete.
func (l *ledger) wasClosedFirstByGateway(d direction) bool {
	if !l.path.hasWebSocketPeer() || !l.wasClosedByGateway() {
		return false
	}
	if l.path.client != nativeClient && d.lost == lostDown { // its library answers before the endpoint is told
		return d.to.told == l.goingAway()
	}
	hasAnsweredFirst := !d.to.closedAt.IsZero() && d.to.closedAt.Before(d.from.toldAt)
	return d.to.told == ws.StatusGoingAway && (hasAnsweredFirst || isAbnormal(d.from.told) && l.metDeadline(d.from))
}

// transitTime returns how long messages may take to reach the gateway that closes. It cannot know of those that a second
// gateway has yet to pass on.
func (l *ledger) transitTime(d direction) time.Duration {
	if d.lost == lostDown && l.topology != oneGateway && !l.actsOnBack {
		return maxStall
	}
	return 0
}

// goingAway returns the code that the client is told at a drain or a shutdown.
func (l *ledger) goingAway() ws.StatusCode {
	if l.path.client == emulatedClient {
		return ws.StatusNoStatusRcvd
	}
	return ws.StatusGoingAway
}

// isExcusedLoss reports whether the deadline of a shutdown cut a direction, and that was no secret. The sender may have
// been told 1001 before: that Close is what makes it stop sending.
func (l *ledger) isExcusedLoss(d direction) bool {
	isReceiverWarned := l.metDeadline(d.to) && (isAbnormal(d.to.told) || l.path.backend == tcpBackend && d.lost == lostUp)
	isSenderMisled := d.from.closedFirst && d.from.told == d.from.closedWith && !d.to.closedFirst && l.path.backend != tcpBackend
	return isReceiverWarned && !isSenderMisled
}

// hasOutlastedTheWait reports whether the client was still catching up after half of the time of a drain or a shutdown. The
// gateway then sends its Close, ahead of what still waits at the backend.
func (l *ledger) hasOutlastedTheWait(broken rule, d direction) bool {
	allowed := l.shutdownTimeout()
	if l.action == drain {
		allowed = drainDeadline
	}
	isOvertaken := d.lost == lostDown && (broken == backlog || l.path.backend == feedBackend)
	return isOvertaken && d.to.told == l.goingAway() && d.to.toldAt.After(l.actedAt.Add(allowed/2))
}

// hasRightCodes reports whether each end was told a code that somebody sent. Only Close frames that cross can differ.
func (l *ledger) hasRightCodes() bool {
	codes := l.sentCodes()
	isRight := func(a account) bool { return slices.Contains(codes, a.told) || isAbnormal(a.told) && l.metDeadline(a) }
	isClientRight := isRight(l.clientSaw) || l.path.client == emulatedClient && l.clientSaw.told == ws.StatusNoStatusRcvd
	switch {
	case l.path.backend == tcpBackend && l.clientSaw.closedFirst && l.mayHaveLeftFeed(): // which is reset
		return isClientRight
	case l.path.backend == tcpBackend:
		return isClientRight && (l.backendSaw.told == ws.StatusNormalClosure || l.wasClosedByGateway())
	case l.path.backend == restartingBackend && l.backendSaw.told == statusServiceRestart: // the client left in the handover
		return isClientRight && l.clientSaw.closedFirst
	case l.path.client == emulatedClient && l.wasClosedByGateway(): // its answer has no code, and becomes 1000
		return isClientRight && (isRight(l.backendSaw) || l.backendSaw.told == ws.StatusNormalClosure)
	case l.hasEmulatedClientLeftBacklog() && l.backendSaw.told == ws.StatusAbnormalClosure:
		return isClientRight
	case l.path.hasWebSocketPeer():
		return isClientRight && isRight(l.backendSaw)
	}
	return isClientRight
}

// mayHaveLeftFeed reports whether the client has only listened, or has left bytes of its backend behind.
func (l *ledger) mayHaveLeftFeed() bool {
	return l.clientSaw.sentBytes == 0 || l.clientSaw.receivedBytes < l.backendSaw.sentBytes
}

// hasEmulatedClientLeftBacklog reports whether the close of an emulated client crossed that of its backend, whose
// messages it then discarded. The backend's own code would confirm their delivery.
func (l *ledger) hasEmulatedClientLeftBacklog() bool {
	haveCrossed := l.clientSaw.closedFirst && l.backendSaw.closedFirst
	return l.path.client == emulatedClient && haveCrossed && l.clientSaw.receivedBytes < l.backendSaw.sentBytes
}

// sentCodes returns the codes with which a closing handshake was begun.
func (l *ledger) sentCodes() (codes []ws.StatusCode) {
	add := func(a account, hasCodes bool) {
		if a.closedFirst && hasCodes {
			codes = append(codes, a.closedWith)
		} else if a.closedFirst {
			codes = append(codes, ws.StatusNormalClosure)
		}
	}
	add(l.clientSaw, l.path.client != emulatedClient)
	add(l.backendSaw, l.path.backend != tcpBackend)
	if l.wasClosedByGateway() {
		codes = append(codes, ws.StatusGoingAway)
	}
	return slices.Compact(codes)
}

// wasCutWhileOpen reports whether an end was told of an end before an endpoint or an operator had begun one.
func (l *ledger) wasCutWhileOpen() bool {
	return slices.ContainsFunc(l.directions(), func(d direction) bool {
		isCause := func(a account) bool { return a.closedFirst && a.closedAt.Before(d.to.toldAt) }
		return !isCause(d.from) && !isCause(d.to) && (!l.action.closes() || d.to.toldAt.Before(l.actedAt))
	})
}

// wasClosedByGateway reports whether a drain or a shutdown may have closed the connection.
func (l *ledger) wasClosedByGateway() bool { return l.action.isGraceful() && l.endedAfter(l.actedAt) }

func (l *ledger) endedAfter(t time.Time) bool {
	return l.clientSaw.toldAt.After(t) || l.backendSaw.toldAt.After(t)
}

// metDeadline reports whether an end was still waiting at the deadline of a shutdown.
func (l *ledger) metDeadline(a account) bool {
	return l.action == sigterm && a.toldAt.After(l.actedAt.Add(l.shutdownTimeout()-deadlineMargin))
}

// isAbnormal reports whether code tells of a failure: 1006, or one of the gateway's codes for a lost backend.
func isAbnormal(code ws.StatusCode) bool {
	return code == ws.StatusAbnormalClosure || code >= ws.StatusInternalServerError && code <= 1014
}
