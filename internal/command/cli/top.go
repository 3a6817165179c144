package cli

import (
	"errors"
	"net/url"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

func newTop(o Options) *cobra.Command {
	s := screen{order: "-bytesIn"}
	c := command(o, &cobra.Command{
		Use:   "top",
		Short: "Watch members, rates and the busiest sessions",
		Long: `Watch members, rates and the busiest sessions. The keys i, o, m and a sort sessions by
bytes in, bytes out, messages in and age; r reverses the order; q quits.

If the output is not a terminal, print one snapshot.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		s.order = strings.Replace(s.order, "--", "-", 1)
		if err := checkField(strings.TrimPrefix(s.order, "-")); err != nil {
			return err
		}
		if s.every < 100*time.Millisecond {
			return fail(Usage, "--interval %v: want 100ms or more", s.every)
		}
		s.gateway, s.colour = t.gateway, t.colour
		if t.json || !terminal(t.out) || !terminal(t.cmd.InOrStdin()) {
			return t.once(&s)
		}
		_, err := tea.NewProgram(&s, tea.WithContext(t.ctx)).Run()
		if errors.Is(err, tea.ErrInterrupted) {
			return nil
		}
		return err
	})
	c.Flags().StringVar(&s.order, "sort", s.order, "`field` to sort sessions by; prefix - for descending order")
	c.Flags().DurationVar(&s.every, "interval", time.Second, "refresh `interval`")
	c.offerFor("sort", func(*gateway) []string { return selection.Fields() })
	return c.Command
}

// once prints what there is to see, after the time that rates need.
func (t *talk) once(s *screen) error {
	for range 2 {
		m := s.ask().(seen)
		if m.err != nil {
			return m.err
		}
		s.take(m)
		if len(s.look.before.Members) == 0 {
			if !tasks.Pause(t.ctx, s.every) {
				return t.ctx.Err()
			}
		}
	}
	if t.json {
		return t.printJSON(map[string]any{"cluster": s.look.now, "sessions": s.look.sessions})
	}
	t.println(s.text())
	return nil
}

// A screen is the model of a full-screen view.
type screen struct {
	*gateway
	every         time.Duration
	colour        bool
	order         string
	width, height int // 0: unbounded
	look          look
	err           error
}

// seen is the message that an answer has come.
type seen struct {
	look
	err error
}

// ask looks once. It runs beside the screen.
func (s *screen) ask() tea.Msg {
	var m seen
	if m.now, m.err = get[api.Cluster](s.gateway, "cluster", nil); m.err == nil {
		m.sessions, m.err = s.gateway.sessions(url.Values{"sort": {s.order}}, 100)
	}
	return m
}

// take makes an answer the one that is shown.
func (s *screen) take(m seen) {
	if s.err = m.err; m.err == nil {
		s.look = look{before: s.look.now, now: m.now, sessions: m.sessions}
	}
}

// again is the message that it is time to look.
type again struct{}

// Init implements [tea.Model].
func (s *screen) Init() tea.Cmd { return s.ask }

// Update implements [tea.Model].
func (s *screen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch m := msg.(type) {
	case tea.WindowSizeMsg:
		s.width, s.height = m.Width, m.Height
	case seen:
		s.take(m)
		return s, tea.Tick(s.every, func(time.Time) tea.Msg { return again{} })
	case again:
		return s, s.ask
	case tea.KeyPressMsg:
		return s, s.press(m.String())
	}
	return s, nil
}

func (s *screen) press(key string) tea.Cmd {
	switch key {
	case "q", "esc", "ctrl+c":
		return tea.Quit
	case "i", "o", "m", "a":
		s.order = map[string]string{"i": "-bytesIn", "o": "-bytesOut", "m": "-messagesIn", "a": "-age"}[key]
	case "r":
		if name, down := strings.CutPrefix(s.order, "-"); down {
			s.order = name
		} else {
			s.order = "-" + name
		}
	}
	return nil
}

// View implements [tea.Model].
func (s *screen) View() tea.View {
	v := tea.NewView(s.text())
	v.AltScreen = true
	return v
}

// text is what fits on the screen: a third of it at most for members.
func (s *screen) text() string {
	lines := []string{clean(s.look.now.Sentence), s.look.total()}
	if n := len(s.look.now.Alarms); n > 0 {
		lines = append(lines, count(n, "alarm")+": see kzfast alarms")
	}
	if s.err != nil {
		lines = append(lines, clean(s.err.Error()))
	}
	lines = append(append(lines, ""), s.rows(s.look.members(), s.height/3)...)
	lines = append(append(lines, ""), s.rows(sessionTable(s.look.sessions.Items), s.height-len(lines)-3)...)
	if s.height > 0 {
		for len(lines) < s.height-1 {
			lines = append(lines, "")
		}
		lines = append(lines[:max(s.height-1, 0)], "q quit   sorted by "+s.order+": i in  o out  m messages  a age  r reverse")
	}
	if s.width > 0 {
		for i := range lines {
			lines[i] = ansi.Truncate(lines[i], s.width, "")
		}
	}
	return strings.Join(lines, "\n")
}

// rows are the lines of a table, most of them at most when the screen is bounded.
func (s *screen) rows(t *table, most int) []string {
	var b strings.Builder
	t.nameMembers(namesOf(s.look.now.Members).of)
	t.write(&b, s.colour)
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	if s.height > 0 {
		lines = lines[:min(len(lines), max(most, 2))]
	}
	return lines
}
