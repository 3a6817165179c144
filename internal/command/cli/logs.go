package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// allLines is more than a gateway keeps.
const allLines = 100_000

func newLogs(o Options) *cobra.Command {
	var follow bool
	var level, member string
	lines := 100
	c := command(o, &cobra.Command{
		Use:   "logs",
		Short: "Print or follow a member's log",
		Args:  cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		var least slog.Level
		if err := least.UnmarshalText([]byte(level)); err != nil {
			return fail(Usage, "--level %s: want debug, info, warn or error", level)
		}
		noteMember(t, member)
		m, err := t.member(member)
		if err != nil {
			return err
		}
		q := url.Values{"member": {m.ID}, "lines": {strconv.Itoa(lines)}}
		if follow {
			q.Set("follow", "1")
		}
		r, err := t.open(t.ctx, http.MethodGet, apiPath+"log", q, nil)
		if err != nil {
			return err
		}
		err = copyLog(t.out, r.Body, least)
		r.Body.Close()
		switch {
		case t.ctx.Err() != nil:
			return nil
		case follow:
			return t.followOn(m, q, least)
		case err != nil:
			return fail(Unreached, "%s: the log stream ended: %v", t.name, err)
		}
		return nil
	})
	f := c.Flags()
	f.BoolVarP(&follow, "follow", "f", false, "keep printing new lines")
	f.IntVar(&lines, "lines", lines, "`number` of recent lines to print")
	f.StringVar(&level, "level", "debug", "minimum `level`: debug, info, warn or error")
	c.memberFlag(&member, "print the log of this `member`")
	c.offerFor("level", func(*gateway) []string { return []string{"debug", "info", "warn", "error"} })
	return c.Command
}

// followOn waits for a member whose log has broken off, and follows it again.
func (t *talk) followOn(m api.Member, q url.Values, least slog.Level) error {
	t.note("the log stream of %s ended: the member has stopped, or logs faster than this command reads; waiting for more", clean(m.Name))
	for {
		if !tasks.Pause(t.ctx, pollPause) {
			return nil
		}
		now, err := t.member(m.ID)
		if err != nil {
			continue
		}
		q.Set("lines", "0")
		if now.Instance != m.Instance { // it was restarted
			q.Set("lines", strconv.Itoa(allLines))
		}
		if r, err := t.open(t.ctx, http.MethodGet, apiPath+"log", q, nil); err == nil {
			m = now
			_ = copyLog(t.out, r.Body, least)
			r.Body.Close()
		}
	}
}

// copyLog prints lines that have at least a level. A line without one belongs to the last.
func copyLog(out io.Writer, log io.Reader, least slog.Level) error {
	r, shown := bufio.NewReader(log), true
	for {
		line, err := r.ReadString('\n')
		if l, ok := levelOf(line); ok {
			shown = l >= least
		}
		if shown {
			if _, err := io.WriteString(out, clean(strings.ReplaceAll(line, "\t", "    "))); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
	}
}

// levelOf finds the level of a line in either format of the log.
func levelOf(line string) (l slog.Level, ok bool) {
	word, _, _ := strings.Cut(line, " ")
	if strings.HasPrefix(line, "{") {
		var of struct{ Level string }
		_ = json.Unmarshal([]byte(line), &of)
		word = of.Level
	}
	if word == "" || word != strings.ToUpper(word) {
		return 0, false
	}
	return l, l.UnmarshalText([]byte(word)) == nil
}

func newLogLevel(o Options) *cobra.Command {
	var ttl time.Duration
	var member string
	c := command(o, &cobra.Command{
		Use:   "loglevel [[LOGGER] LEVEL]",
		Short: "Show or change log levels at run time",
		Long: `Show a member's log levels, or set the level of a LOGGER. Without LOGGER, set the
default level. Levels are debug, info, warn and error; default resets a logger.

  kzfast loglevel cluster debug --for 10m`,
		Args: cobra.MaximumNArgs(2),
	}, func(t *talk, args []string) error {
		noteMember(t, member)
		q := url.Values{}
		if err := t.of(member, q); err != nil {
			return err
		}
		if len(args) == 0 {
			return show(t, "levels", q, func(levels map[string]string) error {
				out := &table{titles: []string{"LOGGER", "LEVEL"}}
				for _, name := range slices.Sorted(maps.Keys(levels)) {
					shown := name
					if name == "" {
						shown = "(all others)"
					}
					out.add(shown, levels[name])
				}
				t.print(out)
				return nil
			})
		}
		change := map[string]string{"logger": "", "level": args[len(args)-1]}
		if len(args) == 2 {
			change["logger"] = args[0]
		}
		if ttl > 0 {
			change["ttl"] = ttl.String()
		}
		var done api.Done
		if err := t.send(http.MethodPut, "levels", q, change, &done); err != nil {
			return err
		}
		return t.printDone(done)
	})
	c.Flags().DurationVar(&ttl, "for", 0, "restore the previous level after this `duration`; 0 keeps the new one")
	c.memberFlag(&member, "apply to this `member`")
	c.offer(func(g *gateway) []string {
		levels, _ := get[map[string]string](g, "levels", nil)
		names := []string{"debug", "info", "warn", "error"}
		for _, name := range slices.Sorted(maps.Keys(levels)) {
			if name != "" {
				names = append(names, name)
			}
		}
		return names
	})
	return c.Command
}
