// Package kaazing serves the client protocols of KAAZING Gateway. It plugs into the HTTP server as a [front.Extension],
// and has no other way in:
//
//	request ─▶ resolver ◀─▶ Decode, Unwrap      query tokens and envelopes (decoder.go)
//	               ├─▶ Serve ──▶ emulated.go    emulated WebSockets below /;e/, with upload.go and package emulation
//	               │         └─▶ cookiehelper.go   the cookie helper below /;api/, with package cookies
//	               └─▶ Upgrade ─▶ inner.go      the extended handshake inside a WebSocket
//
// The package neither routes requests nor runs access checks: it asks the server to. The conventions that decide a
// request's route, method or origin are applied by package resolve.
//
// The wire formats are in the packages wse, wsx and httpxe. Package wseclient dials backends by emulation, and package
// snmp serves KAAZING's Command Center. The tests that need an HTTP connection run in package front.
//
// Everything here belongs to one event loop.
package kaazing
