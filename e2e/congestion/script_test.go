//go:build linux

package congestion

import (
	"fmt"
	"strings"
	"time"

	"github.com/gobwas/ws"
)

// The gateway's timeouts, scaled down. No script hides its progress from the gateway for more than a second.
const (
	closeTimeout      = 1500 * time.Millisecond
	inactivityTimeout = 2 * time.Second
)

// A script describes one connection: its path, its options, and what both endpoints do.
type script struct {
	number int
	deployment
	path path
	options
	lead            time.Duration // how long before the operator's action the script starts
	client, backend role
}

// A deployment is what the scripts of a batch share.
type deployment struct {
	topology     topology
	action       action
	actsOnBack   bool // the action is aimed at the second of two gateways
	isAbrupt     bool // a drain has the mode finish, and a shutdown has too short a deadline
	smallBuffers bool // kz:kernel.buffer is 64k
}

// options are the settings of a script's service.
type options struct {
	tls               bool   // on both sides of the gateway
	compression       string // kz:ws.compression, or empty
	localControl      bool   // kz:control.frames is local
	clientInactivity  bool   // ws.inactivity.timeout among the accept options
	backendInactivity bool   // and among the connect options
	messageRate       int    // per second; 0 is unlimited
	byteRate          int    // per second; 0 is unlimited
}

// A role is one endpoint's half of a script.
type role struct {
	steps      []step
	readRate   int           // bytes per second; 0 is unlimited
	pauseAfter int           // reading pauses once, after this many messages; 0 is never
	replies    int           // number of messages that get a reply
	work       time.Duration // spent on a message before its reply
	neverReads bool          // so it answers no Close either, and stays until its peer has ended
}

// A step is one thing that an endpoint's writer does. It uses only the fields that its kind names.
type step struct {
	kind      stepKind
	message   message
	fragments int
	pause     time.Duration
	code      ws.StatusCode
}

type stepKind int

const (
	sendMessage stepKind = iota // message, fragments
	sendPing                    // goes out after the first fragment of the next message, if that has several
	awaitPong                   // of the latest ping
	sleep                       // pause
	restart                     // the backend hands its client over to its next connection
	awaitPeer                   // until the peer has run out of steps, and its messages have arrived
	sendClose                   // code
)

// A message is the size in bytes and the type of a message. Its content follows from its offset: see [payload].
type message struct {
	size   int
	isText bool
}

func (s *script) String() string {
	words := []string{fmt.Sprintf("script %d: path %s, action %s", s.number, s.path.name, s.action)}
	add := func(applies bool, format string, args ...any) {
		if applies {
			words = append(words, fmt.Sprintf(format, args...))
		}
	}
	add(s.actsOnBack, "at the second gateway")
	add(s.isAbrupt, "abrupt")
	add(s.smallBuffers, "small kernel buffers")
	add(s.tls, "TLS")
	add(s.compression != "", "compression %s", s.compression)
	add(s.localControl, "local control frames")
	add(s.clientInactivity, "client inactivity timeout")
	add(s.backendInactivity, "backend inactivity timeout")
	add(s.messageRate > 0, "limit %d messages/s", s.messageRate)
	add(s.byteRate > 0, "limit %d B/s", s.byteRate)
	return strings.Join(words, ", ")
}

func (r role) String() string {
	count, size := r.volume()
	words := []string{fmt.Sprintf("%d messages of %d B", count, size)}
	if r.readRate > 0 {
		words = append(words, fmt.Sprintf("reads %d kB/s", r.readRate/1000))
	}
	if r.neverReads {
		words = append(words, "never reads")
	}
	if r.replies > 0 {
		words = append(words, fmt.Sprintf("replies after %v", r.work.Round(time.Millisecond)))
	}
	for _, s := range r.steps {
		switch s.kind {
		case restart:
			words = append(words, "restarts")
		case awaitPeer:
			words = append(words, "awaits its peer")
		case sendClose:
			words = append(words, "closes")
		}
	}
	return strings.Join(words, ", ")
}

// volume returns the number of messages in the steps, and their size in bytes.
func (r role) volume() (count, size int) {
	for _, s := range r.steps {
		if s.kind == sendMessage {
			count, size = count+1, size+s.message.size
		}
	}
	return count, size
}
