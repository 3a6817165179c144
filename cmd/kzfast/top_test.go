//go:build linux

package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/creack/pty"
	"golang.org/x/term"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// top fills 24 lines of 80 columns, obeys its keys, and gives the terminal back as it was,
// also when it is told to end.
func TestTop(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir, err := os.MkdirTemp("", "kz") // the path of a socket is short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithCancel(t.Context())
	wait := play().serve(t, ctx, filepath.Join(dir, "one.sock"))
	defer wait()
	defer cancel()
	for name, end := range map[string]func(tty *os.File, p *os.Process){
		"by key":    func(tty *os.File, _ *os.Process) { tty.WriteString("q") },
		"by signal": func(_ *os.File, p *os.Process) { p.Signal(os.Interrupt) },
	} {
		t.Run(name, func(t *testing.T) {
			master, tty, err := pty.Open()
			if err != nil {
				t.Skip("no terminals here:", err)
			}
			defer master.Close()
			defer tty.Close()
			if err := pty.Setsize(master, &pty.Winsize{Rows: 24, Cols: 80}); err != nil {
				t.Fatal(err)
			}
			before, err := term.GetState(int(tty.Fd()))
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(os.Args[0], "top", "--socket", filepath.Join(dir, "one.sock"))
			cmd.Env = append(os.Environ(), asCommand+"=1", "TERM=xterm-256color")
			cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Process.Kill()
			s := new(shown)
			go s.read(master)
			eventually(t, "the sessions", func() bool { return s.has("sorted by -bytesIn") && s.has("10.1.0.6:4000") })
			master.WriteString("m")
			eventually(t, "the other order", func() bool { return s.has("messagesIn") })
			end(master, cmd.Process)
			if err := cmd.Wait(); err != nil {
				t.Error(err)
			}
			eventually(t, "the screen as it was", func() bool { return s.has("\x1b[?1049l") && s.has("\x1b[?25h") })
			after, err := term.GetState(int(tty.Fd()))
			if err != nil || *after != *before {
				t.Errorf("the terminal was left in another state, %v", err)
			}
		})
	}
}

// shown is what a terminal was sent.
type shown struct {
	mu   sync.Mutex
	text []byte
}

func (s *shown) read(tty *os.File) {
	buf := make([]byte, 4096)
	for {
		n, err := tty.Read(buf)
		s.mu.Lock()
		s.text = append(s.text, buf[:n]...)
		s.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (s *shown) has(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Contains(s.text, []byte(text))
}

func (s *shown) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text = nil
}
