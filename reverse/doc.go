// Package reverse lets clients of an outer gateway reach the services of an inner one, which connects to the outer one
// and needs no open port.
//
//	client ─▶ service ─▶ Outer ◀── tunnels ── Inner ─▶ service
//	            dials a name    meeting place    accepts that name
//
// To the services on both sides a client in a tunnel is an [engine.Conn] like any other, without a socket.
//
// A tunnel is of one of two kinds, which the greeting decides (docs/reference/protocol.md has the bytes):
//
//   - A [single] carries one client, by SOCKS 5 BIND as KAAZING Gateway does (docs/dev/spec/reverse.md).
//   - A [link] carries many, between two kzfasts. There is one for each loop of the outer gateway, so that no byte
//     changes its loop. It outlives its connection: what the peer has not acknowledged is sent again over the next.
//
// Tunnels belong to their loops. What an inner gateway knows of the outer ones belongs to the first loop. The package
// starts no goroutine and looks up no name.
package reverse
