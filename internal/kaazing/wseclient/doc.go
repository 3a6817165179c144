// Package wseclient opens a WebSocket to a backend over plain HTTP requests, using KAAZING's emulation protocol. A
// [Conn] implements [session.Dialed].
package wseclient
