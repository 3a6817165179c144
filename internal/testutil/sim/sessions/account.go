//go:build linux

package sessions

import (
	"fmt"
	"strconv"
	"time"
)

// A verdict is what an end is told about the end of its session: a close code, or one of the values below.
type verdict int

const (
	violation verdict = -1 // the input breaks the rules of its carrier
	untold    verdict = 0
	normal    verdict = 1000
	goingAway verdict = 1001
	orderly   verdict = 1005 // without a code: a FIN, a last chunk, or the end of an emulated WebSocket
	broken    verdict = 1006
	revoked   verdict = 1008
	failure   verdict = 1011
	restart   verdict = 1012
	ownCode   verdict = 4000
	otherCode verdict = 4001
)

func (v verdict) String() string {
	switch v {
	case untold:
		return "nothing"
	case orderly:
		return "an orderly end"
	default:
		return strconv.Itoa(int(v))
	}
}

// isSuccess reports whether an application takes v for the regular end of its session.
func (v verdict) isSuccess() bool { return v == normal || v == orderly || v == ownCode }

// isRegular is like isSuccess, but also accepts an answer with another code of the application.
func (v verdict) isRegular() bool { return v.isSuccess() || v == otherCode }

// isFailure reports whether v tells of a lost connection, a lost backend or a violation.
func (v verdict) isFailure() bool { return v > goingAway && v < ownCode && v != orderly }

// An account is what one end has done and seen. Times count from the start of the traffic, and zero means never.
type account struct {
	sends      []send
	handled    int // bytes
	handledAt  time.Duration
	pongs      int
	wasHeldUp  bool // a write had to wait before it failed, so a part of that message was under way
	wasRefused bool // its socket has refused a write, as after a reset

	blockedUntil         time.Duration // the end of the latest write that had to wait; the horizon during a write
	isHandoverUnanswered bool          // its connection ended without an answer to the Close frame of its restart

	beganAt   time.Duration // when it had its first connection, and began its script
	closedAt  time.Duration // if it closed before it was told of an end
	faultAt   time.Duration
	leftAt    time.Duration // when it closed its socket without waiting for an answer
	restartAt time.Duration // while it waits for its first connection, or the one that follows a handover
	resumedAt time.Duration // when it got the connection that followed its latest restart
	verdict   verdict
	reason    string // that came with the verdict
	toldAt    time.Duration
}

// A send is a message whose write has begun and not failed.
type send struct {
	at    time.Duration
	total int // bytes, with all earlier messages
}

// sent returns the number of bytes sent.
func (a *account) sent() int {
	if len(a.sends) == 0 {
		return 0
	}
	return a.sends[len(a.sends)-1].total
}

// written is like sent, but leaves out a message whose write has yet to return.
func (a *account) written() int {
	if n := len(a.sends); a.blockedUntil == horizon && n > 0 {
		return (&account{sends: a.sends[:n-1]}).sent()
	}
	return a.sent()
}

// sentBefore returns the number of bytes that were sent before t.
func (a *account) sentBefore(t time.Duration) (total int) {
	for _, s := range a.sends {
		if s.at < t {
			total = s.total
		}
	}
	return total
}

// endedAt returns when the end was told its verdict, or the horizon if it never was.
func (a *account) endedAt() time.Duration {
	if a.verdict == untold {
		return horizon
	}
	return a.toldAt
}

func (a *account) String() string {
	return fmt.Sprintf("sent %d bytes, handled %d, and was told %v at %v", a.sent(), a.handled, a.verdict, a.toldAt.Round(time.Millisecond))
}

// A record is the result of one run of a plan.
type record struct {
	client, backend account
	activeAt        time.Duration // when an end last did something that a ticker does not do for ever
	eventAt         time.Duration
	exitAt          time.Duration // of a gateway that was stopped
	isComplete      bool          // the run reached its end
	hasOldUpload    bool          // the backend has read neither all nor the end of the first attempt's upload
}
