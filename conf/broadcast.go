package conf

import (
	"slices"
	"time"
)

// BroadcastProperties of type broadcast.
type BroadcastProperties struct {
	EchoClients         bool `conf:"on.client.message"`
	ReconnectDelay      time.Duration
	DropOldest          bool          `conf:"kz:slow.consumer"`
	MaximumPendingBytes int64         `conf:"kz:maximum.pending.bytes"` // per subscriber
	MessageEnd          string        // bytes behind each message of a raw back end; "" none
	MessageLength       int           // size of the number in front of each; 0 none
	Resume              int64         `conf:"kz:resume"` // bytes kept for clients that come back; 0 off
	ResumeSkew          time.Duration `conf:"kz:resume.skew"`
	ResumeIgnore        string        `conf:"kz:resume.ignore"`
}

var (
	delimitedFeeds = scope{
		name:     "`tcp` backends",
		includes: backendsWith("", func(u URI, c Carrier) bool { return u.Raw() && c.URI.Scheme != "udp" }).includes,
		warning:  ": only tcp backends need message boundaries to be configured; remove it",
	}
	replayingFeeds = needing("kz:resume", "add that, or remove it", func(s *Service) bool { return s.Broadcast.Resume > 0 })
)

var broadcastType = &serviceType{
	name: "broadcast", takes: "accept connect connect-options balance notify" + usual,
	accepts: wsSchemes, connects: sourceSchemes, shares: true,
	properties: blockOf("broadcast properties",
		oneOf("on.client.message", "noop", "Discard messages from clients, or broadcast them", means("noop", false), means("broadcast", true)).on(sendingAccepts),
		row("reconnect.delay", Integer, "3000", "Milliseconds between attempts to reach the backend").within(0, 86400000).breaking("S-13", ""),
		row("accept", URIValue, "", "3.x form of a `udp` connect: the address that the backend sends to").perHost(),
		oneOf("kz:slow.consumer", "close", "What to do when a subscriber's backlog exceeds `kz:maximum.pending.bytes`", means("close", false), means("drop-oldest", true)),
		row("kz:maximum.pending.bytes", Size, "16M", "Maximum backlog of a subscriber. Subscribers share one copy of the backlog").zeroIsDefault(),
		row("kz:message.end", Name, "", "Delimiter that ends each message of a TCP backend, such as `\\n`, `\\r\\n`, `\\0` or `\\x1c\\r`. It stays in the message").unset("each read is a message").on(delimitedFeeds),
		row("kz:message.length", Integer, "", "Size (2 or 4 bytes) of the big-endian length prefix of each message of a TCP backend. The prefix does not count itself, and stays in the message").unset("each read is a message").on(delimitedFeeds),
		row("kz:resume", Size, "0", "Size of the [replay buffer](../broadcast.md#replay-missed-messages), such as `16M`. 0 disables replay").on(httpAccepts),
		row("kz:resume.skew", Interval, "1 s", "Maximum delay between members receiving the same message, including clock skew").on(replayingFeeds),
		row("kz:resume.ignore", Text, "", "Regular expression for the parts of messages that differ between members, such as `\"ts\":\\d+` or `^HEARTBEAT$`").on(replayingFeeds),
	).with(responseRows...).inAnyOrder().fills(BroadcastProperties{}),
	check: (*loader).checkBroadcast,
}

func (l *loader) checkBroadcast(n *node, s *Service, p settings) {
	if c := p.node("accept"); c != nil {
		switch u, ok := l.serviceURI(n, c, l.typeOf(n)); {
		case ok && u.Scheme != "udp":
			l.errorf(c.pos, "KZ-3", "%s: a backend cannot connect to %s; put the backend's own address in <connect>", l.service(n), u)
		case ok:
			s.Connects = append(s.Connects, u)
		}
	}
	if len(s.Connects) == 0 {
		l.needConnect(n, s, p.has("accept"))
	}
	if i := slices.IndexFunc(s.Connects, func(u URI) bool { return s.Carrier(u).Datagrams }); i >= 0 {
		l.errorf(n.pos, "KZ-23", "%s: a broadcast listens for the datagrams of %s, which cannot come through a tunnel; receive them with a broadcast on the inner gateway that accepts a ws name, and connect to that name", l.service(n), s.Connects[i])
	}
	l.checkMessages(n, s, p)
	l.checkResume(n, s, p)
	s.Broadcast.ReconnectDelay = time.Duration(p.integer("reconnect.delay")) * time.Millisecond
}
