package upstream

import (
	"errors"
	"sync/atomic"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// A healthState says whether an endpoint is in rotation, and if not, why. Every state except stateUp means that it is
// down.
//
// Two related values are stored separately, because they are independent of the state: the latest [connectResult], and
// the deadline suspectedUntil, which expires without an event.
type healthState uint32

const (
	stateUp                 healthState = iota
	stateFailed                         // a connection has failed, but no probe has confirmed that yet
	stateDeclining                      // the server is reachable, but has rejected a handshake or is shutting down
	stateConfirmed                      // a probe has failed
	stateConfirmedDeclining             // a probe has failed, but the server has since been reached and has rejected a client
	numHealthStates
)

// A healthEvent is an observation that may change a [healthState].
type healthEvent uint8

const (
	connectionFailed healthEvent = iota
	clientDeclined               // the server has rejected a handshake, or announced its shutdown
	probeFailed
	recovered // a probe has passed, or a client has connected to a pool without active checks
	numHealthEvents
)

// transitions gives the next state for each state and event.
var transitions = [numHealthStates][numHealthEvents]healthState{
	// The columns are the events connectionFailed, clientDeclined, probeFailed and recovered.
	stateUp:                 {stateFailed, stateDeclining, stateConfirmed, stateUp},
	stateFailed:             {stateFailed, stateDeclining, stateConfirmed, stateUp},
	stateDeclining:          {stateFailed, stateDeclining, stateConfirmed, stateUp},
	stateConfirmed:          {stateConfirmed, stateConfirmedDeclining, stateConfirmed, stateUp},
	stateConfirmedDeclining: {stateConfirmed, stateConfirmedDeclining, stateConfirmed, stateUp},
}

// isConfirmed reports whether a probe has failed since the endpoint went down.
func (s healthState) isConfirmed() bool { return s == stateConfirmed || s == stateConfirmedDeclining }

// isDeclining reports whether the endpoint is down although its server can be reached.
func (s healthState) isDeclining() bool { return s == stateDeclining || s == stateConfirmedDeclining }

// An atomicEnum is an atomic value of an enumeration type.
type atomicEnum[T ~uint32] struct{ value atomic.Uint32 }

func (a *atomicEnum[T]) load() T       { return T(a.value.Load()) }
func (a *atomicEnum[T]) store(next T)  { a.value.Store(uint32(next)) }
func (a *atomicEnum[T]) swap(next T) T { return T(a.value.Swap(uint32(next))) }

func (a *atomicEnum[T]) compareAndSwap(old, next T) bool {
	return a.value.CompareAndSwap(uint32(old), uint32(next))
}

func (e *Endpoint) isDown() bool { return e.state.load() != stateUp }

// apply moves e to the state that follows event, and reports whether that has taken e out of rotation.
func (e *Endpoint) apply(event healthEvent) (wentDown bool) {
	for {
		from := e.state.load()
		to := transitions[from][event]
		if !e.state.compareAndSwap(from, to) {
			continue
		}
		wentDown = from == stateUp && to != stateUp
		if wentDown {
			e.downSince.Store(monotonic.Now())
		}
		if from != to && !e.IsRelayed() {
			e.rerank()
		}
		return wentDown
	}
}

// A connectResult is the result of the latest TCP connect to an endpoint, by a client or a probe.
type connectResult uint32

const (
	accepted    connectResult = iota // the connection was established, even if it failed later
	refused                          // nothing listens at the address
	unreachable                      // the network has reported an error
	unanswered                       // the connect has timed out, or a probe by markIfUnreachable is still pending
)

// connectResultOf derives the result of the TCP connect from the error of a client's dial or of a probe.
func connectResultOf(err error) connectResult {
	switch {
	case isConnectTimeout(err):
		return unanswered
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	case isConnectError(err):
		return unreachable
	}
	return accepted
}
