// Package front is the HTTP/1.1 server on an event loop. Every client takes the same path through it:
//
//	bytes ─▶ exchange ─▶ request ─▶ target ▶ admission ─┬─▶ refusal
//	                                                    ├─▶ handler    one response: http.proxy, directory
//	                                                    ├─▶ session    messages: proxy, echo, broadcast
//	                                                    └─▶ balancer   a redirect, or a relay to another member
//
// Read the files in this order:
//
//   - exchange.go: one connection, which parses request heads and has a named state while a request waits.
//   - request.go and dispatch.go: the request, and its dispatch by protocol. Package resolve routes it to a target,
//     which nothing here changes.
//   - admission.go, rules.go, owners.go and refusalresponse.go: the access checks, which every protocol runs by
//     calling admit.
//   - answer.go: the responses that the gateway generates itself, and the outcome that every step returns.
//   - handler.go and requestcontext.go: a request at an HTTP handler ([loophttp.Handler]). The type [requestContext] combines
//     net/http's ResponseWriter and request body.
//   - upgrade.go: a WebSocket handshake, after which package session owns the connection. backendhandshake.go waits for
//     the backend's 101 first, if the response depends on it.
//   - balancer.go and relay*.go: clients at a balancer URI.
//   - revocation.go and reassign.go: what a reload or an expired login does to a client that has been admitted.
//
// A request that has to wait, as for a login server, keeps no call stack. Its bytes stay in the exchange, and it is
// parsed, resolved and admitted again afterwards. So every step may run twice for one request. The exception is the
// common wait of a WebSocket for its backend's 101, which keeps an [opening] and continues from there.
//
// Each of the less common client protocols (also called carriers) has a type of its own:
//
//   - [eventRequest] (eventsource.go): event streams.
//   - [resumeAttempt] (resume*.go) and [mcpListeners]: clients that resume a session.
//   - [relay] (relay*.go): clients that are proxied to another member.
//   - [rendezvous]: reverse tunnels.
//
// Event streams belong to package streaming. Each lives on the loop that its ID names, and a connection that arrives
// elsewhere moves there ([Worker.MoveTo]). HTTP/2 arrives here as one HTTP/1.1 connection for each stream, and TCP and
// UDP clients pass only the access checks ([Worker.AdmitStream]).
//
// Other protocols plug in as an [Extension], as package kaazing does. They see a request only through extension.go,
// held.go and nested.go, and pass the same access checks.
//
// snapshot*.go have the snapshots for a binary upgrade, in which the process re-executes. A reload in place needs none.
//
// All methods run on the loop of their connection unless their comment says "safe for any goroutine". What many
// connections share is either immutable behind an atomic pointer ([Port]) or belongs to the loop's [Worker].
//
// The package opens no socket, starts no goroutine, and knows neither the configuration nor the cluster. It reaches
// them through interfaces: [resolve.Router], [Balancer] and [Authenticator].
package front
