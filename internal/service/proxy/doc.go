// Package proxy joins each client with a connection of its own to a back end (protocol.md §8.5).
//
//	client ◀─▶ pair ◀─▶ back end
//
// Both ends of a pair live on one event loop, which keeps flow control simple: when more than the pending limit is
// queued for one end, reading from the other is paused; below half of the limit it goes on. Until the back end is
// connected, the pair itself buffers the client's messages, up to 1 MiB plus one message (see maxEarly). With
// kz:handover it may buffer more, and also keeps the latest messages for replay. No goroutine belongs to a pair.
//
// A Close frame travels behind the messages, and is answered only when the other end has answered it; see teardown.go,
// and bytestream.go for TCP clients. When one side ends in another way, the other is sent what is queued for it and
// closed. A client whose back end was not reached or was lost is told so, see [Options].Outage.
package proxy
