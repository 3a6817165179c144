// Package vendorclient is a test client that behaves as KAAZING Gateway's
// JavaScript and Java clients do (protocol.md §5.1 to §5.3). A server that it
// cannot connect to fails the real clients too.
//
// It is written from the specification. Of the gateway's code it uses only RFC
// 6455 frames and the parser of HTTP heads: a fault in the gateway's extended
// handshake, emulated WebSocket (WSE) or event streams therefore makes a test
// fail, instead of being repeated here and going unnoticed. Where a real client
// would hang or give up silently, this one returns an error.
//
//	            first                                       when that fails
//	JavaScript  WebSocket, .kl=Y, inner GET as text         WSE by GET, bodies as text, answers wrapped for a bridge page
//	Java        GET /;e/cookies, WebSocket, inner GET as    WSE by POST, bodies as binary
//	            binary
//
// [Dial] connects. It does not reconnect: an application that has lost its
// connection calls Dial or [Reopen] with the URI that it started from. An
// [EventSource] reads event streams, as a browser or as the vendor's client.
// [EncodeBody] is for tests that write WSE requests themselves.
//
// Calls block until they are done, their context ends or one of the client's
// timers fires. Every connection ends its goroutines before Close or Abort
// returns.
package vendorclient
