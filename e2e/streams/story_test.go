//go:build linux

package streams

import (
	"fmt"
	"time"
)

// A story is a client and its server, their traffic, and an event in the middle of it.
type story struct {
	program program
	traffic traffic
	event   event
	accept  transport // between the client and the proxy
	connect transport // between the proxy and the server

	exception    exception
	mustComplete bool // whatever the controls do
	inGate       bool
}

// A program starts a server and a client, calls [run.causeEvent] when they are under way, and records the outcome.
type program struct {
	name string
	play func(*run)
	// isEndless says that the client never finishes, so that only the duration of a shutdown can be compared.
	isEndless bool
	// failsProbes says that the server half-closes at once. An inner gateway takes it for down, and opens no tunnel to it.
	failsProbes bool
}

type traffic string

const (
	idle          traffic = "idle"    // nothing for idleTime before the event
	chatty        traffic = "chatty"  // five lines a second
	waiting       traffic = "waiting" // the client waits for a reply
	senderPaced   traffic = "slow-sender"
	receiverPaced traffic = "slow-receiver"
)

type event string

const (
	ordinaryEnd     event = "end"
	clientKilled    event = "client-killed"
	serverKilled    event = "server-killed"
	serverRestarted event = "server-restarted"
	sigterm         event = "sigterm"
	sigtermDeadline event = "sigterm-deadline" // the traffic outlasts the shutdown
	drain           event = "drain"            // in the mode gradual
	drainDeadline   event = "drain-deadline"   // in the mode finish, and the traffic outlasts it
	reload          event = "reload"
	upgrade         event = "upgrade" // to a copy of the same program
	upgradeOfLatest event = "upgrade-of-release"
)

func (e event) isShutdown() bool      { return e == sigterm || e == sigtermDeadline }
func (e event) isDrain() bool         { return e == drain || e == drainDeadline }
func (e event) isUpgrade() bool       { return e == upgrade || e == upgradeOfLatest }
func (e event) stopsProxy() bool      { return e.isShutdown() || e.isDrain() }
func (e event) reachesDeadline() bool { return e == sigtermDeadline || e == drainDeadline }
func (e event) killsPeer() bool {
	return e == clientKilled || e == serverKilled || e == serverRestarted
}

// deadline returns the time that a drain or shutdown may take.
func (e event) deadline() time.Duration {
	if e.reachesDeadline() {
		return 2 * time.Second
	}
	return 30 * time.Second
}

// aftermath returns how long the traffic goes on after the event.
func (e event) aftermath() time.Duration {
	switch {
	case e.reachesDeadline():
		return e.deadline() + 4*time.Second
	case e.stopsProxy():
		return 4 * time.Second
	}
	return time.Second
}

type transport string

const (
	plainTCP   transport = ""
	tlsSocket  transport = "tls"
	unixSocket transport = "unix"
	webSocket  transport = "ws"
)

func (s story) name() string {
	name := fmt.Sprintf("%s.%s.%s", s.program.name, s.traffic, s.event)
	for _, t := range []transport{s.accept, s.connect} {
		if t != plainTCP {
			name += "." + string(t)
		}
	}
	return name
}

// hasControls reports whether the story also runs directly and through HAProxy. Neither translates between TCP and WebSocket.
func (s story) hasControls() bool {
	return s.accept != webSocket && s.connect != webSocket && !s.program.isEndless
}

func (s story) mustCompleteDirectly() bool {
	return s.hasControls() && !s.event.killsPeer() && !s.mustComplete
}

func (s story) layouts() []layout {
	if s.event.stopsProxy() {
		return []layout{oneProxy, pair, pairInner, tunnel, tunnelInner}
	}
	if s.program.failsProbes {
		return []layout{oneProxy, pair}
	}
	return []layout{oneProxy, pair, tunnel}
}
