package conf

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// A ValueType is a lexical type (config.md §4).
type ValueType int

// The lexical types.
const (
	Block        ValueType = iota // holds elements
	Text                          // any text, may be empty
	Name                          // any text but an empty one
	Size                          // bytes: 64, 64k, 1M
	Rate                          // bytes per second: 1000, 40MB/s
	Interval                      // time: 30, 1.5 min, 500ms
	CSV                           // a,b,c
	Switch                        // enabled, disabled
	Integer                       // digits
	Enum                          // one of Values
	URIValue                      // scheme://host:port/path
	BindValue                     // port, host:port, @iface:port
	CacheControl                  // no-store, max-age=m+1 year
	Path                          // a file
	Networks                      // 10.0.0.0/8,192.0.2.7
	PerPeriod                     // events: 10/s, 30 per minute
)

// String names the type as messages do.
func (t ValueType) String() string {
	return [...]string{"block", "text", "text", "size", "rate", "interval", "list", "switch", "number", "word", "URI", "bind address", "cache-control", "path", "list of networks", "frequency"}[t]
}

// A syntax reads the values of a row that takes more forms than its type.
type syntax struct {
	forms string // for messages
	parse func(text string) (value any, ok bool)
}

// forms gives examples of a type for messages.
func (e *Entry) forms() string {
	if e.syntax != nil {
		return e.syntax.forms
	}
	switch e.Type {
	case Size:
		return "examples: 65536, 64k, 128 kB, 1.5 MB; at most 2147483647 bytes"
	case Rate:
		return "examples: 65536, 500 kB/s, 1 MB/s, 8 Mbit/s; not 0"
	case Interval:
		return "examples: 30, 30 sec, 500ms, 1.5 min, 1 hour"
	case CSV:
		return "write a,b,c"
	case Switch:
		return "write enabled or disabled"
	case Integer:
		return "write a whole number" + e.bounds()
	case Enum:
		return "write one of: " + list(e.Values)
	case Networks:
		return "examples: 10.0.0.0/8 or 192.0.2.7,2001:db8::/32"
	case PerPeriod:
		return "examples: 10/s, 30 per minute, 5/10s, unlimited; at least 1 a day"
	case CacheControl:
		return "examples: no-store, max-age=1 day, max-age=m+1 year,public"
	}
	return "write a text that is not empty"
}

func (e *Entry) bounds() string {
	switch {
	case e.High > 0:
		return fmt.Sprintf(" from %d to %d", e.Low, e.High)
	case e.Low > 0:
		return " of at least " + strconv.FormatInt(e.Low, 10)
	}
	return ""
}

// parse gives what a text stands for by the type of its row, and whether it has that form. URIs are
// texts: whoever uses them says what is wrong.
func (e *Entry) parse(text string) (value any, ok bool) {
	if e.syntax != nil {
		return e.syntax.parse(text)
	}
	switch e.Type {
	case Name, Path:
		return text, text != ""
	case Size:
		return parseSize(text)
	case Rate:
		return parseRate(text)
	case Interval:
		return parseInterval(text)
	case CSV:
		if strings.HasSuffix(e.Name, ".ciphers") { // OpenSSL has colons between them
			text = strings.ReplaceAll(text, ":", ",")
		}
		return parseCSV(text)
	case Switch:
		return text == "enabled", text == "enabled" || text == "disabled"
	case Enum:
		return e.meaningOf(text)
	case Integer:
		n, ok := parseDigits(text)
		return int(n), ok && n >= e.Low && (e.High == 0 || n <= e.High)
	case Networks:
		return parseNetworks(text)
	case PerPeriod:
		return parseFrequency(text)
	case CacheControl:
		return parseCacheControl(text)
	case BindValue:
		b, err := parseBind(e.Name, text)
		return b, err == nil
	}
	return text, true
}

// fault gives the message and rule of a text that does not fit the row.
func (e *Entry) fault(text string) (fault, rule string) {
	value, ok := e.parse(text)
	rule = cmp.Or(e.rule, "E-4")
	switch items, _ := value.([]string); {
	case ok && e.items != nil:
		return e.items(items, e), rule
	case ok:
		return "", ""
	case e.Type == BindValue:
		_, err := parseBind(e.Name, text)
		return fmt.Sprintf("<%s>: %v", e.Name, err), "O-1"
	case e.Type == CSV:
		rule = "E-4"
	}
	if text == "" {
		return fmt.Sprintf("<%s> is empty; %s", e.Name, e.forms()), rule
	}
	if e.Type == Networks {
		text = firstBadNetwork(text)
	}
	if meant := e.interpretations(text); len(meant) > 0 {
		return fmt.Sprintf("%q is not a valid %s for <%s>; write %s", shown(text), e.Type, e.Name, strings.Join(meant, " or ")), rule
	}
	return fmt.Sprintf("%q is not a valid %s for <%s>; %s", shown(text), e.Type, e.Name, e.forms()), rule
}

// checkValue holds the text of a simple element against its row.
func (l *loader) checkValue(c *node, e *Entry) {
	c.text = e.canonicalWord(c.text)
	if fault, rule := e.fault(c.text); fault != "" {
		c.bad = true
		l.errorf(c.pos, rule, "%s%s", l.inService(c), fault)
	} else if e.Type == Interval {
		l.checkUnit(c, e)
	} else if e.syntax == nameOrNone {
		l.warnOfKeywordAsName(c, c.text, none)
	}
}
