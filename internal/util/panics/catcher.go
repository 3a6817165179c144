// Package panics keeps a panic in an answer from ending the process. Operators, their programs,
// probes and other members ask a gateway that has clients: a fault in what they are told costs this
// one answer. It is never hidden, but logged with its stack, and whoever asked is told.
//
//	c := panics.Catcher{Logger: log}
//	err := c.Run("doctor: seeds", func() (err error) { found, err = look(); return err })
//
// It is not for event loops, which catch the panics of their handlers themselves.
package panics

import (
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/kzfast/kzfast/internal/util/throttle"
)

// Remedy is what an operator does about an [Error].
const Remedy = "clients are not affected; please report this bug, with the output of 'kzfast support'"

// An Error is what a panic becomes. Its text is for people.
type Error struct {
	Task  string // what was being done
	Value any    // that the panic was called with
}

// Error implements error.
func (e *Error) Error() string {
	return fmt.Sprintf("%s: internal error, see the stack trace in the log: %v", e.Task, e.Value)
}

// A Catcher catches panics. Its methods are safe for any goroutine.
type Catcher struct {
	Logger *slog.Logger // nil discards
	Tell   func(*Error) // is called for each panic that is logged; nil: nobody is

	logged throttle.Throttle // by the panic's text: some tasks come again every second
}

// Run calls fn and gives its error. A panic there becomes an [*Error], which has been logged.
func (c *Catcher) Run(task string, fn func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = c.caught(task, v)
		}
	}()
	return fn()
}

// Handler answers with h. When that panics, refuse answers in its place. If a part of the answer is
// on its way already, the connection is cut, so that nobody takes the part for the whole.
func (c *Catcher) Handler(h http.Handler, refuse func(http.ResponseWriter, *Error)) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		a := answer{ResponseWriter: rw}
		defer func() {
			switch v := recover(); {
			case v == nil:
			case v == any(http.ErrAbortHandler):
				panic(v)
			default:
				err := c.caught(r.Method+" "+r.URL.Path[:min(len(r.URL.Path), 64)], v)
				if a.begun {
					panic(http.ErrAbortHandler)
				}
				clear(rw.Header())
				refuse(rw, err)
			}
		}()
		h.ServeHTTP(&a, r)
	})
}

// caught logs a panic. It is called by the deferred function that has recovered it.
func (c *Catcher) caught(task string, v any) *Error {
	err := &Error{Task: task, Value: v}
	if !c.logged.First(err.Error(), time.Now()) {
		return err
	}
	if c.Logger != nil {
		about := []any{"task", task, "err", fmt.Sprint(v), "stack", string(debug.Stack()), "remedy", Remedy}
		c.Logger.Error("internal error", about...)
	}
	if c.Tell != nil {
		c.Tell(err)
	}
	return err
}

// An answer knows whether a part of it has been written.
type answer struct {
	http.ResponseWriter
	begun bool
}

// WriteHeader implements [http.ResponseWriter].
func (a *answer) WriteHeader(status int) {
	a.begun = a.begun || status >= 200
	a.ResponseWriter.WriteHeader(status)
}

// Write implements [http.ResponseWriter].
func (a *answer) Write(p []byte) (int, error) {
	a.begun = true
	return a.ResponseWriter.Write(p)
}

// Unwrap is for [http.ResponseController].
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// Flush implements [http.Flusher].
func (a *answer) Flush() { _ = http.NewResponseController(a.ResponseWriter).Flush() }
