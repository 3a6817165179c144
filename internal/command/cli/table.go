package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// A table has aligned columns. Those whose title begins with ">" are numbers.
type table struct {
	titles []string
	rows   [][]string
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// write prints the table, or that it is empty. With colour, words that name a state show how good it is.
func (t *table) write(w io.Writer, colour bool) {
	if len(t.rows) == 0 {
		fmt.Fprintln(w, "None.")
		return
	}
	widths := make([]int, len(t.titles))
	for i, title := range t.titles {
		widths[i] = utf8.RuneCountInString(strings.TrimPrefix(title, ">"))
	}
	for _, row := range t.rows {
		for i := range row {
			row[i] = strings.ReplaceAll(clean(row[i]), "\n", " ")
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	head := make([]string, len(t.titles))
	for i, title := range t.titles {
		head[i] = strings.TrimPrefix(title, ">")
	}
	for _, row := range append([][]string{head}, t.rows...) {
		var b strings.Builder
		for i, cell := range row {
			gap := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
			if colour {
				cell = paint(cell)
			}
			if strings.HasPrefix(t.titles[i], ">") {
				cell, gap = gap+cell, ""
			}
			b.WriteString(cell + gap + "  ")
		}
		fmt.Fprintln(w, strings.TrimRight(b.String(), " "))
	}
}

// colours are those of words that name a state, as numbers of ANSI.
var colours = map[string]string{
	"up": "32", "active": "32", "ok": "32",
	"starting": "33", "full": "33", "draining": "33", "stopping": "33", "withdrawn": "33", "warning": "33", "disabled": "33", "silent": "33", "suspect": "33",
	"failed": "31", "ejected": "31", "down": "31", "critical": "31", "stopped": "31", "missing": "31", "refused": "31",
}

func paint(word string) string {
	if c := colours[word]; c != "" {
		return "\x1b[" + c + "m" + word + "\x1b[0m"
	}
	return word
}

// clean takes out what could steer a terminal: part of the text comes from clients.
func clean(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || unicode.IsPrint(r) {
			return r
		}
		return '�'
	}, text)
}

// size is a number of bytes or messages with the units that filters know.
func size[N ~int | ~int64 | ~uint64 | ~float64](n N) string {
	x := float64(n)
	for _, unit := range []string{"", "k", "M"} {
		switch {
		case x < 9.95 && unit != "":
			return fmt.Sprintf("%.1f%s", x, unit)
		case x < 999.5:
			return fmt.Sprintf("%.0f%s", x, unit)
		}
		x /= 1000
	}
	return fmt.Sprintf("%.1fG", x)
}

// span is a duration in its two largest units.
func span(d time.Duration) string {
	switch {
	case d < 0:
		return "0s"
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm%ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%dm", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd%dh", int(d.Hours())/24, int(d.Hours())%24)
}

// since is how long ago t was; "-" for a time that is not known.
func since(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return span(time.Since(t))
}

// clock is a time for people, in their zone.
func clock(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("Jan _2 15:04:05")
}

// count says how many things there are.
func count(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}

// or is the text, or a dash for none.
func or(text string) string { return cmp.Or(text, "-") }
