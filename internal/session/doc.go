// Package session has the contracts between the gateway and its services, and the list of each loop's sessions.
//
//	client ◀─▶ Transport ◀─▶ Channel ◀─▶ Receiver (echo, broadcast), or Pair (proxy) ◀─▶ Dialed ◀─▶ backend
//
// Every kind of session implements [Session], and those that carry messages also [Channel]. The package has only the
// simplest kind, [Stream]. The others are in websocket, resume, emulation and front, and httpsite has the interfaces for
// HTTP requests. What goes to many sessions is encoded once ([Shared]).
//
// A session and everything that is reached from it belongs to one event
// loop: all methods of this package run on that loop unless their comment says
// "safe for any goroutine".
//
// Received bytes are borrowed from the loop until the call returns; a service
// copies what it keeps. Bytes given to a send method may be reused as soon as
// it returns.
//
// # How a session ends
//
// Three files explain it: channel.go has what each side offers, service/proxy/teardown.go how a pair of them ends, and
// clocks.go how long that may take.
//
// The package opens no socket and starts no goroutine: those are the [Loop]'s.
package session
