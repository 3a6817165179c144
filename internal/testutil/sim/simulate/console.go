//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"
)

// A console prints lines, and a progress line that a terminal shows in place.
type console struct {
	w            io.Writer
	width        int // of the terminal; 0 if w is none
	showing      bool
	lastProgress time.Time
}

func newConsole(w io.Writer) *console {
	c := &console{w: w, lastProgress: time.Now()}
	if file, ok := w.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil {
			c.width = width
		}
	}
	return c
}

// printf prints one line.
func (c *console) printf(format string, args ...any) {
	c.eraseProgress()
	fmt.Fprintf(c.w, format+"\n", args...)
}

func (c *console) printLines(indent string, lines []string) {
	for _, line := range lines {
		c.printf("%s%s", indent, line)
	}
}

// progress rewrites the progress line on a terminal. Elsewhere it prints the line, at most every ten seconds.
func (c *console) progress(line string) {
	if c.width > 0 {
		c.eraseProgress()
		fmt.Fprint(c.w, line[:min(len(line), c.width-1)])
		c.showing = true
	} else if time.Since(c.lastProgress) >= 10*time.Second {
		c.lastProgress = time.Now()
		c.printf("%s", line)
	}
}

func (c *console) eraseProgress() {
	if c.showing {
		fmt.Fprint(c.w, "\r\x1b[K")
		c.showing = false
	}
}

// round keeps about three digits of a duration.
func round(d time.Duration) time.Duration {
	unit := time.Microsecond
	for d >= 1000*unit {
		unit *= 10
	}
	return d.Round(unit)
}
