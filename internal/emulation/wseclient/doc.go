// Package wseclient opens a WebSocket to a backend that only HTTP requests reach, by KAAZING's emulation protocol.
// A [Conn] is a [session.Dialed].
package wseclient
