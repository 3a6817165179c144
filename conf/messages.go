package conf

import (
	"regexp"
	"strconv"
	"strings"
)

// checkMessages reads how a broadcast's TCP back end delimits its messages.
func (l *loader) checkMessages(n *node, s *Service, p settings) {
	const end, length = "kz:message.end", "kz:message.length"
	b := s.Broadcast
	if p.has(end) {
		var ok bool
		b.MessageEnd, ok = unescape(p.text(end))
		if !ok {
			l.errorf(p.pos(end), "E-4", `%s: <%s> %s is not understood; write bytes as \n, \r, \t, \0 or \x1c, and \\ for a backslash`, l.service(n), end, p.text(end))
		}
	}
	if p.has(length) {
		b.MessageLength = p.integer(length)
		if b.MessageLength != 2 && b.MessageLength != 4 {
			l.errorf(p.pos(length), "E-4", "%s: <%s> %d: a length has 2 or 4 bytes; write one of them", l.service(n), length, b.MessageLength)
		}
	}
	if p.has(end) && p.has(length) {
		l.errorf(p.pos(length), "KZ-16", "%s: <%s> and <%s> contradict each other; remove one of them", l.service(n), end, length)
	}
}

// byteEscapes translates the configuration's escape sequences to Go's.
var byteEscapes = strings.NewReplacer(`\\`, `\\`, `\0`, `\x00`, `"`, `\"`)

// unescape decodes C-style escape sequences.
func unescape(text string) (string, bool) {
	out, err := strconv.Unquote(`"` + byteEscapes.Replace(text) + `"`)
	return out, err == nil
}

// checkResume finds feeds that cannot be resumed.
func (l *loader) checkResume(n *node, s *Service, p settings) {
	b := s.Broadcast
	if b.Resume == 0 {
		return
	}
	at := p.pos("kz:resume")
	if b.EchoClients {
		l.errorf(at, "KZ-16", "%s: <kz:resume> cannot be used with <on.client.message> broadcast, whose messages other members do not receive; remove one of the two", l.service(n))
	}
	for _, u := range s.Connects {
		if u.Raw() && s.Carrier(u).URI.Scheme != "udp" && b.MessageEnd == "" && b.MessageLength == 0 {
			l.errorf(at, "KZ-16", "%s: <kz:resume> needs to know where the messages of %s end; set <kz:message.end> or <kz:message.length>", l.service(n), u)
		}
	}
	if _, err := regexp.Compile(b.ResumeIgnore); err != nil {
		l.errorf(p.pos("kz:resume.ignore"), "E-4", "%s: <kz:resume.ignore> %s is not a valid regular expression: %v; correct it", l.service(n), b.ResumeIgnore, err)
	}
}
