package session

import "github.com/kzfast/kzfast/wsproto"

// Revoke closes c because its client may not use the service any more: its login has expired, a reload has withdrawn its
// access, or an operator has kicked it. Unlike after Close, nothing more of the client reaches a backend, not even what
// it has sent before.
func Revoke(c Conversation, why End, code wsproto.Code, reason string) {
	c.entry().Ends(why)
	c.entry().note(Ending{Reason: reason})
	if own, ok := c.(Revoker); ok {
		own.Revoke(code, reason)
		return
	}
	if held, ok := Served(c).(Withholder); ok {
		held.DropHeld()
	}
	c.Close(code, reason)
}

// RevokeChannel is [Revoke] for the conversation of ch.
func RevokeChannel(ch Channel, why End, code wsproto.Code, reason string) {
	if c, ok := ch.(Conversation); ok {
		Revoke(c, why, code, reason)
	} else {
		ch.Close(code, reason)
	}
}

// A Revoker is a [Conversation] that passes its client's bytes on without a [Receiver], and so does all of [Revoke] itself.
type Revoker interface {
	Revoke(code wsproto.Code, reason string)
}

// A Withholder is a [Receiver] that may hold a handshake or messages of its client for a backend.
type Withholder interface {
	// DropHeld drops them, and gives up the wait for a backend. The conversation is closed next.
	DropHeld()
}

// ConnectionOf returns the connection of a [WebSocket], a [Stream] or a resumable socket, and nil for any other conversation.
func ConnectionOf(c Conversation) Transport {
	switch c := c.(type) {
	case *WebSocket:
		return c.t
	case *Stream:
		return c.t
	case interface{ Connection() Transport }:
		return c.Connection()
	}
	return nil
}
