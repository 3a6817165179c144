package client

import (
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/wsproto"
)

// This file ends a resumable session. The gateway's end-of-session message (E) stands for a Close frame, and its
// acknowledgement for the answer. As on a plain connection, the answer follows all messages that the application has
// written, and waits while more than inboxSize messages are unread. A code that can mean success is reported only when
// the gateway has confirmed those messages, by an acknowledgement or by its Close frame.

// ErrUndelivered means that a resumable session has ended with written messages that may not have reached the backend.
// If the backend has closed normally, the [*CloseError] has code 1006, and its Err also wraps the backend's.
var ErrUndelivered = errors.New("messages not delivered")

// firstApplicationCode is the lowest close code that RFC 6455 §7.4.2 leaves to libraries and applications.
const firstApplicationCode = 3000

// isRegular reports whether an application may take code for a success.
func isRegular(code wsproto.Code) bool {
	return code == wsproto.CodeNormal || code == wsproto.CodeNoStatus || code >= firstApplicationCode
}

// A remoteEnd is the state of a session whose gateway has sent its E.
type remoteEnd struct {
	*CloseError
	takesRest   bool // the unsent messages are to precede the answer
	isAnswered  bool
	isConfirmed bool // the gateway's Close frame has followed the answer
}

// noteRemoteEnd handles the gateway's E. Unsent messages stay behind if the backend has failed, or if it is going away
// and the next connection can take them.
func (s *resumable) noteRemoteEnd(end *CloseError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isLastChance := end.Code == wsproto.CodeGoingAway && (!s.hasSuccessor || s.closing != nil)
	s.remoteEnd = &remoteEnd{CloseError: end, takesRest: isRegular(end.Code) || isLastChance}
	signal(s.wakeSender)
}

// hasMessageToSend reports whether the sender may write the next message of the outbox. The caller holds mu.
func (s *resumable) hasMessageToSend() bool {
	return s.sent < len(s.outbox) && !s.isRefused && (s.remoteEnd == nil || s.remoteEnd.takesRest)
}

// isAnswerDue reports whether the gateway's E is to be acknowledged now. The caller holds mu.
func (s *resumable) isAnswerDue() bool {
	if s.remoteEnd == nil || s.remoteEnd.isAnswered || s.hasMessageToSend() {
		return false
	}
	return !isRegular(s.remoteEnd.Code) || s.conn.inbox.len() <= inboxSize || s.blocked || s.closing != nil
}

// isSettled reports whether the gateway's E has been answered, and nothing can change the session's outcome.
func (s *resumable) isSettled() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.remoteEnd != nil && s.remoteEnd.isAnswered && (!isRegular(s.remoteEnd.Code) || s.isRefused || s.unacknowledged() == 0)
}

// endAfter returns the session's close error if the link's error err ends the session, and nil if the session can be
// resumed.
func (s *resumable) endAfter(err error) *CloseError {
	// A protocol error ends the session, because resuming would replay the same invalid message.
	if _, broke := errors.AsType[*wsproto.CloseError](err); broke {
		return &CloseError{Code: closeCode(err), Err: errors.Unwrap(err)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if end := s.remoteEnd; end != nil { // a resumed session would take no more messages
		code := closeCode(err)
		isRepeated := code == end.Code || code == wsproto.CodeNormal && end.Code == wsproto.CodeNoStatus
		end.isConfirmed = end.isAnswered && isRepeated && !s.isRefused
		return end.CloseError
	}
	if s.closing == nil || len(s.outbox) > 0 || errors.Is(err, errSilent) {
		return nil
	}
	end, _ := errors.AsType[*CloseError](err) // our end-of-session message was acknowledged, so the Close frame is the response
	return end
}

// outcome returns the close error to report for a session that ended with end. If the application has called Close, the
// result is the response to that Close.
func (s *resumable) outcome(end CloseError) *CloseError {
	s.mu.Lock()
	defer s.mu.Unlock()
	// Acknowledgements lag, so without an E only a message that was never sent is known to be missing.
	isIncomplete := s.unacknowledged() > s.sent
	if s.remoteEnd != nil {
		end, isIncomplete = *s.remoteEnd.CloseError, s.unacknowledged() > 0 && !s.remoteEnd.isConfirmed
	}
	end.Remote = end.Remote && s.closing == nil
	switch {
	case isIncomplete:
		return asUndelivered(&end)
	case s.closing != nil && s.closing.Code == wsproto.CodeNoStatus && end.Code == wsproto.CodeNormal:
		return s.closing
	}
	return &end
}

// unacknowledged returns the number of the application's messages in the outbox. The caller holds mu.
func (s *resumable) unacknowledged() int {
	if s.closing != nil {
		return max(len(s.outbox)-1, 0)
	}
	return len(s.outbox)
}

// closeResult returns the result of [Conn.Close] for a session that has ended.
func (s *resumable) closeResult() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn.err.Code == wsproto.CodeAbnormal && s.unacknowledged() > 0 {
		return errUndeliveredAtClose
	}
	return nil
}

var errUndeliveredAtClose = fmt.Errorf("client: %w", ErrUndelivered)

// asUndelivered returns what to report in place of end if messages were not delivered. Only a code that can mean success
// is replaced.
func asUndelivered(end *CloseError) *CloseError {
	if !isRegular(end.Code) {
		return end
	}
	return &CloseError{Code: wsproto.CodeAbnormal, Remote: end.Remote, Err: fmt.Errorf("%w: %w", ErrUndelivered, end)}
}
