// Package session defines the interfaces between the gateway and its services, and tracks each event loop's sessions.
//
//	client ◀─▶ Transport ◀─▶ Channel ◀─▶ Receiver (echo, broadcast), or Pair (proxy) ◀─▶ Dialed ◀─▶ backend
//
// Every kind of session implements [Session], and those that carry messages also implement [Channel]. This package
// implements only the simplest kind, [Stream]. The others are in the packages websocket, resume, emulation and front.
// Package loophttp has the interfaces for HTTP requests. A broadcast to many sessions is encoded only once ([Shared]).
//
// A session and everything reachable from it belongs to one event loop: all methods of this package run on that loop
// unless their comment says "safe for any goroutine".
//
// Received bytes are valid only until the call that delivers them returns, so a service must copy any that it keeps.
// Bytes passed to a send method may be reused as soon as the method returns.
//
// # How a session ends
//
// channel.go has the methods that close one side, service/proxy/teardown.go describes how a proxied pair of sides ends,
// and clocks.go how long that may take.
//
// The package opens no socket and starts no goroutine. It leaves both to the [Loop].
package session
