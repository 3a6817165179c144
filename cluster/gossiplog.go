package cluster

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/util/throttle"
)

// What memberlist says in its log and its errors. TestTexts holds each against the
// library.
const (
	textLabel    = "unacceptable label"
	textWrongKey = "o installed keys could decrypt"
	textNoKey    = "remote state is encrypted and encryption is not configured"
	textOnlyKey  = "encryption is configured but remote state is not encrypted"
	textNotTaken = "gnoring alive message for" // the delegate has said why
	textNoRoute  = "network is unreachable"
	textDial     = "dial tcp" // of package net: there is no connection
)

var (
	textRefuted = regexp.MustCompile(`^Refuting a (suspect|dead) message`)
	// textReplaced is said when the others know us from the old process.
	textReplaced = regexp.MustCompile(`^Refuting an alive message`)
	textOverTCP  = regexp.MustCompile(`^Was able to connect to (\S{1,80}) over TCP`)
	// textAddress has the address a line is about without its port, which is
	// another one for every connection.
	textAddress = regexp.MustCompile(`(?:from=|^failed to join )(\S{1,80}):\d{1,5}(?::|$)`)
)

// A result is how a try to join ended, as the metrics call it.
type result string

const (
	joined       result = "ok"
	noListener   result = "refused"
	noAnswer     result = "timeout"
	otherCluster result = "label"
	otherKey     result = "key"
	unlisted     result = "unlisted"
	otherFault   result = "other"
)

// refused reports whether a member answered and did not want us, or we not it: that
// does not mend itself.
func (r result) refused() bool { return r == otherCluster || r == otherKey || r == unlisted }

// explain turns what memberlist gives for a failed join into words an operator
// can act on.
func explain(err error) (text string, why result) {
	s := err.Error()
	switch {
	case strings.Contains(s, textUnlisted):
		return textUnlisted + "; " + AdmissionRemedy, unlisted
	case strings.Contains(s, textWrongKey):
		return "the member uses a cluster key we do not have", otherKey
	case strings.Contains(s, textNoKey):
		return "the member has a cluster key, we have none", otherKey
	case strings.Contains(s, textOnlyKey):
		return "we have a cluster key, the member has none", otherKey
	case errors.Is(err, syscall.ECONNREFUSED) || strings.Contains(s, "connection refused"):
		return "connection refused: no member listens there", noListener
	case (isTimeout(err) || strings.Contains(s, "i/o timeout")) && !strings.Contains(s, textDial):
		return "the member accepts connections but does not respond: its process is paused, or its machine overloaded", noAnswer
	case isTimeout(err) || strings.Contains(s, "i/o timeout"):
		return "no response: the host is down or a firewall drops TCP", noAnswer
	case strings.Contains(s, textNoRoute):
		return textNoRoute + ": this host has no route there, or has lost its address", otherFault
	case errors.Is(err, io.EOF) || strings.HasSuffix(strings.TrimSpace(s), "EOF") || strings.Contains(s, "connection reset") || strings.Contains(s, "broken pipe"):
		return "the member closed the connection: wrong cluster name or key, its connects do not list this member, or it is too busy", otherCluster
	}
	return clip(strings.Join(strings.Fields(s), " "), 300), otherFault
}

func isTimeout(err error) bool {
	var ne net.Error
	return errors.As(err, &ne) && ne.Timeout()
}

// A gossipLog takes memberlist's log lines. They become debug material one level
// lower than they say, a bounded number per second; the few an operator can
// act on are told in words of ours instead, once a minute per address.
type gossipLog struct {
	log      *slog.Logger
	refuted  *atomic.Uint64 // counts how often we had to prove that we live; nil = nobody asks
	replaced bool           // this process was, in a reload
	lines    throttle.Throttle
	once     throttle.Throttle
}

const linesPerSecond = 10

// Write takes one line.
func (g *gossipLog) Write(p []byte) (int, error) {
	level, text := split(strings.TrimSpace(string(p)))
	from := ""
	if m := textAddress.FindStringSubmatch(text); m != nil {
		from = m[1]
	}
	refused := func(why, msg string) {
		if g.once.First(why+" "+from, time.Now()) {
			g.tell(slog.LevelWarn, msg, slog.String("text", clip(text, 300)))
		}
	}
	if g.refuted != nil && textRefuted.MatchString(text) {
		g.refuted.Add(1)
	}
	overTCP := textOverTCP.FindStringSubmatch(text)
	switch {
	case overTCP != nil:
		if g.once.First("udp "+overTCP[1], time.Now()) {
			g.tell(slog.LevelWarn, "udp blocked between members", slog.String("member", idOf(overTCP[1])),
				slog.String("hint", "the cluster port must be open for TCP and UDP; until then membership falls back to TCP, which is slower"))
		}
	case g.replaced && textReplaced.MatchString(text), strings.Contains(text, textNotTaken):
	case strings.Contains(text, textLabel):
		refused("label", "gossip of another cluster refused")
	case strings.Contains(text, textWrongKey), strings.Contains(text, textNoKey), strings.Contains(text, textOnlyKey):
		refused("key", "gossip refused: members do not have the same cluster key")
	case strings.Contains(text, errUnlike.Error()):
		refused("unlike", "gossip refused: no member sends this")
	case level >= slog.LevelInfo && strings.Contains(text, textNoRoute): // memberlist says it of every packet
		refused("route", "gossip not sent: this host has no route to a member")
	case from == "", level < slog.LevelInfo, g.once.First("line "+from+" "+clip(text, 40), time.Now()):
		g.tell(level, "gossip reported", slog.String("text", clip(text, 300)))
	}
	return len(p), nil
}

// tell logs unless too much was logged this second.
func (g *gossipLog) tell(level slog.Level, msg string, attrs ...slog.Attr) {
	if !g.log.Enabled(context.Background(), level) {
		return
	}
	if dropped, ok := g.lines.Allow("", linesPerSecond, time.Second, time.Now()); ok {
		if dropped > 0 {
			attrs = append(attrs, slog.Int("suppressed", dropped))
		}
		g.log.LogAttrs(context.Background(), level, msg, attrs...)
	}
}

// split separates "[WARN] memberlist: text" and lowers the level by one.
func split(line string) (slog.Level, string) {
	level := slog.LevelDebug
	if tag, rest, ok := strings.Cut(line, "] "); ok && strings.HasPrefix(tag, "[") {
		line = rest
		switch tag {
		case "[ERR", "[ERROR":
			level = slog.LevelWarn
		case "[WARN":
			level = slog.LevelInfo
		case "[DEBUG":
			level = slog.LevelDebug - 4
		}
	}
	return level, strings.TrimPrefix(line, "memberlist: ")
}

func clip(s string, n int) string {
	if len(s) > n {
		return s[:n] + "…"
	}
	return s
}
