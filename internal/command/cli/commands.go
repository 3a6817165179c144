// Package cli has the commands that ask a running gateway and steer it.
//
//	command ─▶ talk ─ HTTP ─▶ unix socket of the member, or its admin address ─▶ admin.Server
//
// The member that is asked asks the others. What it answers are the types of package
// admin, which -o json prints as they are.
package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// The exit statuses of commands that did not end with a plain 0.
const (
	No        = 1 // the answer is no, or an alarm is raised
	Usage     = 2 // the command line is wrong
	Unreached = 3 // no gateway was reached
	Refused   = 4 // the gateway does not let this operator do it
)

// A Failure ends a command with a status.
type Failure struct {
	Status int
	Text   string // "" when everything has been said
}

// Error implements error.
func (f *Failure) Error() string { return f.Text }

func fail(status int, format string, args ...any) error {
	return &Failure{status, fmt.Sprintf(format, args...)}
}

// errNo says no by the exit status alone.
var errNo = &Failure{Status: No}

// Options is what the commands take from the program that has them.
type Options struct {
	Version string
	// SocketOf finds the socket of the gateway that runs a configuration.
	SocketOf func(config string) (string, error)
	// Types gives the tables of what a configuration may name.
	Types func() string
}

// Group is the group of all these commands in the help.
const Group = "ask"

// Commands makes all of them.
func Commands(o Options) []*cobra.Command {
	list := []*cobra.Command{
		newMembers(o), newServices(o), newBalancer(o), newTunnels(o), newSessions(o), newKick(o), newDrain(o), newUndrain(o), newForget(o), newReload(o), newUpgrade(o), newStop(o),
		newAlarms(o), newDoctor(o), newEvents(o), newRefusals(o), newConfig(o), newLogs(o), newLogLevel(o), newHealthCheck(o),
		newCommandCenter(o), newTop(o), newSupport(o),
	}
	for _, c := range list {
		c.GroupID = Group
	}
	return list
}

// A talk is one command that is carried out.
type talk struct {
	*gateway
	where  *where
	cmd    *cobra.Command
	out    io.Writer
	json   bool
	colour bool
	names  names // nil until one is needed
}

// asking is a command that talks to a gateway.
type asking struct {
	*cobra.Command
	where
	readsFile bool // with --file, it needs no gateway
}

func command(o Options, c *cobra.Command, run func(t *talk, args []string) error) *asking {
	a := &asking{Command: c, where: where{socketOf: o.SocketOf}}
	a.add(c)
	format := "text"
	c.Flags().StringVarP(&format, "format", "o", format, "output `format`: text or json")
	_ = c.RegisterFlagCompletionFunc("format", cobra.FixedCompletions([]string{"text", "json"}, cobra.ShellCompDirectiveNoFileComp))
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if format != "text" && format != "json" {
			return fail(Usage, "-o %s: want text or json", format)
		}
		t := &talk{where: &a.where, cmd: cmd, out: cmd.OutOrStdout(), json: format == "json"}
		t.colour = terminal(t.out) && os.Getenv("NO_COLOR") == ""
		if a.readsFile && cmd.Flags().Changed("file") {
			t.names = names{}
			return run(t, args)
		}
		var err error
		if t.gateway, err = a.find(cmd.Context()); err != nil && a.readsFile {
			return fmt.Errorf("%w\nTo read a configuration instead, use --file FILE", err)
		} else if err != nil {
			return err
		}
		return run(t, args)
	}
	return a
}

// terminal reports whether somebody watches what is written to w.
func terminal(w any) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb"
}

// show asks for path and prints the answer: as JSON, or by text.
func show[T any](t *talk, path string, query url.Values, text func(v T) error) error {
	v, err := get[T](t.gateway, path, query)
	switch {
	case err != nil:
		return err
	case t.json:
		return t.printJSON(v)
	}
	return text(v)
}

// printJSON prints v as JSON. It also escapes non-ASCII control characters, which JSON allows but a terminal
// would interpret.
func (t *talk) printJSON(v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	var b strings.Builder
	for _, c := range string(data) {
		if c == '\n' || unicode.IsPrint(c) {
			b.WriteRune(c)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, c) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	_, err = fmt.Fprintln(t.out, b.String())
	return err
}

// print writes a table, with members by their names.
func (t *talk) print(l *table) {
	l.nameMembers(t.called)
	l.write(t.out, t.colour)
}

func (t *talk) println(text string) { fmt.Fprintln(t.out, text) }

// note says something beside the answer.
func (t *talk) note(format string, args ...any) {
	fmt.Fprintf(t.cmd.ErrOrStderr(), "kzfast: "+format+"\n", args...)
}

// confirm asks the operator before something is done.
func (t *talk) confirm(what string) error {
	if f, ok := t.cmd.InOrStdin().(*os.File); ok && !term.IsTerminal(int(f.Fd())) {
		return fail(Usage, "add --yes to %s: there is no terminal to ask", what)
	}
	fmt.Fprintf(t.cmd.ErrOrStderr(), "Do you want to %s? [y/N] ", what)
	var answer string
	if _, err := fmt.Fscanln(t.cmd.InOrStdin(), &answer); err != nil && !errors.Is(err, io.EOF) && answer != "" {
		return err
	}
	if a := strings.ToLower(answer); a != "y" && a != "yes" {
		return fail(No, "nothing was done")
	}
	return nil
}
