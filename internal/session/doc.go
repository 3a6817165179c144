// Package session is what a service sees of its clients: conversations, whatever
// carries them.
//
//	client ◀─▶ Transport ◀─▶ WebSocket | Stream ◀─▶ Receiver (echo, proxy, broadcast)
//
// It speaks RFC 6455 on both sides ([Worker.Accept], [Dialing.Dial]), lists the
// conversations of a loop, and encodes what goes to many of them once ([Shared]).
// Back ends may also be reached by HTTP requests ([Emulated]).
// Package front has two more kinds of [Channel], for clients that cannot hold a
// WebSocket.
//
// A conversation and everything that is reached from it belongs to one event
// loop: all methods of this package run on that loop unless their comment says
// "safe for any goroutine".
//
// Received bytes are borrowed from the loop until the call returns; a service
// copies what it keeps. Bytes given to a send method may be reused as soon as
// it returns.
//
// The package opens no socket and starts no goroutine: those are the [Loop]'s.
package session
