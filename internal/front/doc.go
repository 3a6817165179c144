// Package front answers HTTP/1.1 on an event loop: it reads requests, finds the
// route of each, and has it answered, redirected, tunnelled to another member,
// or turned into a conversation that package session carries on.
//
//	bytes ─▶ exchange ──▶ route ──┬─▶ upgrade     ──▶ session.WebSocket
//	                              ├─▶ inner       ──▶ session.WebSocket  (the vendor's handshake inside one)
//	                              ├─▶ balancer    ──▶ 302, directive, or
//	                              │                   relay (a tunnel to a member)
//	                              ├─▶ call ──┬─▶ emulated     (a WebSocket over HTTP requests)
//	                              │          └─▶ eventStream  (server-sent events)
//	                              └─▶ lend        ──▶ net/http (directory, http.proxy)
//
// Each is in a file of that name; emulated WebSockets are in wse*.go, event streams in
// events*.go.
//
// A call is a request without an upgrade after everything that old clients
// put elsewhere is in its place: a method in the path, an origin in a header of
// another name, a whole request in an envelope. Emulated WebSockets and event
// streams outlive the connections that carry them. Each lives on the loop that
// its id names; a request for it that arrives elsewhere goes there together
// with its connection ([Worker.MoveTo]).
//
// All methods run on the loop of their connection unless their comment says "safe
// for any goroutine". What many connections share is either immutable behind an
// atomic pointer ([Port]) or belongs to the loop's [Worker].
//
// The package opens no socket, starts no goroutine, and knows neither the
// configuration nor the cluster: what it needs of them it asks through the
// interfaces it declares ([Router], [Balancer], [Guard]).
package front
