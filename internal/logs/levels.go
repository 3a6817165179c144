package logs

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// component is the attribute that names the part of the gateway that logs.
const component = "component"

// components are the parts that can have a level of their own.
var components = []string{"audit", "balance", "cluster", "engine", "session"}

// levels says what is logged. Event loops read it, so it is replaced and never changed.
type levels struct {
	now atomic.Pointer[levelTable]

	mu      sync.Mutex
	lasting map[string]slog.Level // those without an end
	begun   map[string]slog.Level // those of the start
	ends    map[string]*end       // of the others
}

// An end takes a level away.
type end struct {
	at time.Time
	*time.Timer
}

// A levelTable has the level of each component, and of all others under "".
type levelTable struct {
	of     map[string]slog.Level
	lowest slog.Level
}

func (t *levelTable) level(part string) slog.Level {
	if l, ok := t.of[part]; ok {
		return l
	}
	return t.of[""]
}

func (l *levels) set(of map[string]slog.Level) {
	l.begun, l.lasting, l.ends = of, maps.Clone(of), make(map[string]*end)
	l.publish(of)
}

func (l *levels) publish(of map[string]slog.Level) {
	l.now.Store(&levelTable{of: of, lowest: slices.Min(slices.Collect(maps.Values(of)))})
}

// Levels are those in effect, by component; "" is everything else.
func (l *levels) Levels() map[string]string {
	t, list := l.now.Load(), make(map[string]string)
	for _, c := range append([]string{""}, components...) {
		list[c] = strings.ToLower(t.level(c).String())
	}
	return list
}

// SetLevel changes the level of a component, or of everything for which none was set when
// it is "". After ttl the one before comes back; 0 is for good. The level "default" takes
// a component's own level away.
func (l *levels) SetLevel(part, level string, ttl time.Duration) error {
	if part != "" && !slices.Contains(components, part) {
		return fmt.Errorf("no logger %q; there are %s, and \"\" for all others", part, strings.Join(components, ", "))
	}
	var value *slog.Level
	if level != "default" || part == "" {
		value = new(slog.Level)
		if err := value.UnmarshalText([]byte(level)); err != nil {
			return fmt.Errorf("no level %q; there are debug, info, warn and error", level)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.ends[part]; t != nil {
		t.Stop()
		delete(l.ends, part)
	}
	l.change(part, value)
	if ttl <= 0 {
		l.last(part, value)
		return nil
	}
	e := &end{at: time.Now().Add(ttl)}
	e.Timer = time.AfterFunc(ttl, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.ends[part] == e { // else another level was set meanwhile
			l.expire(part)
		}
	})
	l.ends[part] = e
	return nil
}

// last notes a level without an end. The caller holds l.mu, here and below.
func (l *levels) last(part string, level *slog.Level) {
	delete(l.lasting, part)
	if level != nil {
		l.lasting[part] = *level
	}
}

// expire brings the lasting level of a component back.
func (l *levels) expire(part string) {
	delete(l.ends, part)
	if v, ok := l.lasting[part]; ok {
		l.change(part, &v)
	} else {
		l.change(part, nil)
	}
}

// change gives a component a level, or none of its own.
func (l *levels) change(part string, level *slog.Level) {
	of := maps.Clone(l.now.Load().of)
	delete(of, part)
	if level != nil {
		of[part] = *level
	}
	l.publish(of)
}

// parts passes on what the level of its component lets through.
type parts struct {
	log  *Log
	next slog.Handler
	part string // "" until an attribute tells
}

// Enabled implements [slog.Handler]. Without a component it may only be known in Handle.
func (p parts) Enabled(_ context.Context, l slog.Level) bool {
	t := p.log.now.Load()
	if p.part != "" {
		return l >= t.level(p.part)
	}
	return l >= t.lowest
}

// Handle implements [slog.Handler].
func (p parts) Handle(ctx context.Context, r slog.Record) error {
	if t := p.log.now.Load(); p.part == "" && len(t.of) > 1 {
		part := ""
		r.Attrs(func(a slog.Attr) bool {
			if a.Key == component {
				part = a.Value.String()
			}
			return part == ""
		})
		if r.Level < t.level(part) {
			return nil
		}
	}
	p.log.count(r.Level)
	return p.next.Handle(ctx, r)
}

// WithAttrs implements [slog.Handler].
func (p parts) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == component {
			p.part = a.Value.String()
		}
	}
	p.next = p.next.WithAttrs(attrs)
	return p
}

// WithGroup implements [slog.Handler].
func (p parts) WithGroup(name string) slog.Handler {
	p.next = p.next.WithGroup(name)
	return p
}
