// Package proxy connects each client to a backend over a dedicated connection (protocol.md §8.5).
//
//	client ◀─▶ pair ◀─▶ backend
//
// Both connections of a pair live on one event loop, which keeps flow control simple: when more than the pending limit
// is queued for one side, reading from the other pauses until the queue is below half of the limit. Until the backend
// is connected, the pair buffers the client's messages, up to 1 MiB plus one message (see maxEarly). With kz:handover
// it may buffer more, and also keeps the latest messages for replay. A pair has no goroutine.
//
// A Close frame is forwarded after the messages that precede it, and is acknowledged only once the other side has
// acknowledged it; see teardown.go, and bytestream.go for TCP clients. When one side ends in another way, the other
// side gets its queued data and is then closed. A client whose backend was unreachable or lost is told so; see
// [Options].Outage.
package proxy
