package main

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
)

// printComparison describes how two captures of a feed compare, and reports whether they match.
func printComparison(out io.Writer, a, b []message, ignore *regexp.Regexp) (same bool) {
	c := compare(a, b, ignore)
	if c.same {
		fmt.Fprintf(out, "Both received the same messages in the same order: %d messages.\n", c.to-c.from)
		printSkew(out, &c)
		if c.kinds == 1 {
			fmt.Fprintln(out, "But all messages are identical, which proves little: try again when the feed is more active.")
		}
		return true
	}
	switch e := proposeIgnore(a, b); {
	case len(a) == 0 || len(b) == 0:
		fmt.Fprintf(out, "Only one received messages: A %d messages, B %d.\n", len(a), len(b))
	case e != nil:
		fmt.Fprintln(out, "Both received the same messages, except for parts that differ per connection:")
		whole := c
		c = compare(a, b, e)
		if c.firstRawDiff() < 0 { // Some messages reach only one connection.
			printDifference(out, &whole, whole.to)
		} else {
			printDifference(out, &c, c.firstRawDiff())
		}
		fmt.Fprintf(out, "If clients do not need those parts, this option ignores them, and %d messages match:\n  <kz:resume.ignore>%s</kz:resume.ignore>\n",
			c.to-c.from, xmlEscaper.Replace(e.String()))
		printSkew(out, &c)
	case sameBytes(a, b):
		fmt.Fprintln(out, "Both received the same bytes, but with different message boundaries:")
		printDifference(out, &c, c.to)
		fmt.Fprintln(out, "Define the backend's message boundaries with kz:message.end or kz:message.length.")
	default:
		fmt.Fprintf(out, "They received different messages. The first difference, after %d equal messages:\n", c.to-c.from)
		printDifference(out, &c, c.to)
		fmt.Fprintln(out, "Clients of this feed that reconnect to another member are notified of a gap.")
	}
	return false
}

// xmlEscaper escapes text for an XML element.
var xmlEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// printSkew recommends a kz:resume.skew of twice the observed delay, to allow for worse moments and for clock skew.
func printSkew(out io.Writer, c *comparison) {
	median, longest := c.delays()
	fmt.Fprintf(out, "Arrival times differ by at most %v, with a median of %v: ", longest.Round(100*time.Microsecond), median.Round(100*time.Microsecond))
	if defaultSkew := conf.DefaultBroadcast().ResumeSkew; 2*longest <= defaultSkew {
		fmt.Fprintf(out, "kz:resume.skew may stay %v, its default.\n", defaultSkew)
	} else {
		fmt.Fprintf(out, "set kz:resume.skew to %v.\n", (2*longest + time.Second - 1).Truncate(time.Second))
	}
}

// firstRawDiff returns the index of the first message that differs in an ignored part, or -1.
func (c *comparison) firstRawDiff() int {
	for i := c.from; i < c.to; i++ {
		if string(c.a[i].data) != string(c.b[i+c.shift].data) {
			return i
		}
	}
	return -1
}

// printDifference prints message i of A and the message of B that is aligned with it.
func printDifference(out io.Writer, c *comparison, i int) {
	for _, side := range []struct {
		name     string
		received []message
		i        int
	}{{"A", c.a, i}, {"B", c.b, i + c.shift}} {
		text := "(nothing)"
		if side.i < len(side.received) {
			text = shortened(side.received[side.i].data)
		}
		fmt.Fprintf(out, "  %s  %s\n", side.name, text)
	}
}

// shortened returns the start of a message, without its line end.
func shortened(b []byte) string {
	const maxBytes = 400
	b = bytes.TrimRight(b, "\r\n")
	if len(b) <= maxBytes {
		return printable(b)
	}
	return fmt.Sprintf("%s... (%d bytes)", printable(b[:maxBytes]), len(b))
}
