package session

import (
	"context"
	"time"
)

// This file tells a graceful shutdown which sessions are left. Its functions must not be called on a loop.

// RoutesWithReconnectingClients returns the current routes that have a session spanning several connections. The client
// of such a session may need a new connection to receive its last messages and its close.
func RoutesWithReconnectingClients(ctx context.Context, workers []*Worker) (map[*Route]bool, error) {
	counts, err := countBy(ctx, workers, func(c Session) (*Route, bool) {
		kind := c.Kind()
		return c.Route().Latest(), kind == KindEmulated || kind == KindEvents || kind == KindResumable
	})
	routes := make(map[*Route]bool)
	for r := range counts {
		routes[r] = true
	}
	return routes, err
}

// HasNewStreams reports whether any worker has a TCP stream that is younger than age. It also reports true if ctx ends
// before all workers have been checked.
func HasNewStreams(ctx context.Context, workers []*Worker, age time.Duration) bool {
	return !holdsForAll(ctx, workers, func(c Session) bool { return c.entry().Age() >= age || !isStream(c) })
}

// isStream reports whether the client of c speaks TCP, to this gateway or to one in front of it.
func isStream(c Session) bool { return c.Kind() == KindBytes || ByteStreamOf(c) != nil }

// A Group identifies the sessions of one kind at one service.
type Group struct {
	Service string
	Kind    string // Kind names the kind of session for operators, in the singular, such as "TCP transfer".
}

// CountGroups returns the number of sessions in each group that has any.
func CountGroups(ctx context.Context, workers []*Worker) (map[Group]int, error) {
	return countBy(ctx, workers, func(c Session) (Group, bool) {
		r := c.Route()
		if r == nil {
			return Group{}, false
		}
		return Group{r.Name, describeKind(c)}, true
	})
}

func describeKind(c Session) string {
	switch {
	case checkTransfer(c):
		return "TCP transfer"
	case isStream(c):
		return "TCP stream"
	case IsRequest(c):
		return "HTTP request"
	case c.Kind() == KindEvents:
		return "event stream"
	case c.Kind() == KindDatagrams:
		return "UDP session"
	}
	return "WebSocket"
}

// countBy counts the sessions of the workers by their keys, and leaves out those for which keyOf reports false.
func countBy[K comparable](ctx context.Context, workers []*Worker, keyOf func(Session) (K, bool)) (map[K]int, error) {
	byWorker := make(map[*Worker]map[K]int)
	for _, w := range workers {
		byWorker[w] = make(map[K]int)
	}
	err := WalkAll(ctx, workers, func(w *Worker, c Session) bool {
		if key, ok := keyOf(c); ok {
			byWorker[w][key]++
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	total := make(map[K]int)
	for _, counts := range byWorker {
		for key, n := range counts {
			total[key] += n
		}
	}
	return total, nil
}
