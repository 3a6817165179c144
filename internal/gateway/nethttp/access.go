package nethttp

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Handler stands before the HTTP service of one route. The loops have let the request in.
type Handler struct {
	Requests *Requests
	Route    *front.Route
	Guarded  bool          // users have to log in
	Timeout  time.Duration // session-timeout of those; 0: none
	// anonymous answers carry no Server header.
	Anonymous bool
	Rate      int64 // bytes per second to one connection; 0 is no limit
	// plain is for the Command Center: its requests have the method that they say.
	Plain bool
	Next  http.Handler
}

// ServeHTTP implements [http.Handler].
func (a *Handler) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	lent := lentOf(r)
	if a.Anonymous {
		rw.Header().Del("Server")
	}
	if a.Route.Draining.Load() {
		rw.Header().Set("Connection", "close")
	}
	if !a.Route.Origins.Open {
		rw.Header().Add("Vary", "Origin")
	}
	setFields(rw.Header(), lent.CORS)
	if user := lent.User; user.Principal != "" && a.Guarded {
		if life := login.Life(a.Timeout, user.Expires); life > 0 && header(r, "Upgrade") != nil {
			ctx, cancel := context.WithTimeout(r.Context(), life) // a tunnel ends with its login
			defer cancel()
			r = r.WithContext(ctx)
		}
	}
	if !a.Plain { // operators who look on do not hold up a drain
		a.Requests.begin(r, lent.User.Principal)
	}
	if len(lent.CORS) > 0 {
		rw = &signedWriter{ResponseWriter: rw, cors: lent.CORS}
	}
	if a.Rate > 0 {
		rw = newPacedWriter(r.Context(), rw, a.Rate)
	}
	if next, ok := a.Next.(duplexHandler); ok {
		next.ServeDuplex(rw, r, lent.User.Principal, lent.HalfClosed)
		return
	}
	a.Next.ServeHTTP(rw, r)
}

// A duplexHandler goes on with a request whose client has ended its direction; see [front.LentConn].HalfClosed.
type duplexHandler interface {
	ServeDuplex(rw http.ResponseWriter, r *http.Request, user string, halfClosed <-chan struct{})
}

// A webClient is the client of a request that net/http serves.
type webClient struct{ r *http.Request }

// RemoteAddr implements [front.Client].
func (c webClient) RemoteAddr() netip.AddrPort {
	addr, _ := netip.ParseAddrPort(c.r.RemoteAddr)
	return addr
}

// header is the first value of a header, nil when there is none.
func header(r *http.Request, name string) []byte {
	if v := r.Header.Values(name); len(v) > 0 {
		return []byte(v[0])
	}
	return nil
}

// setFields puts lines, several of which may have one name, in the place of
// those that h has.
func setFields(h http.Header, fields []http1.Field) {
	for _, f := range fields {
		h.Del(string(f.Name))
	}
	for _, f := range fields {
		h.Add(string(f.Name), string(f.Value))
	}
}

// restTime is how long the rest of a request may take that no service reads.
const restTime = 5 * time.Second

// hurry is for answers that do not depend on the request's body: net/http reads that first,
// and a client that never sends it would keep its connection for ever.
func hurry(rw http.ResponseWriter) {
	_ = http.NewResponseController(rw).SetReadDeadline(time.Now().Add(restTime))
}

// Bodiless answers by a service that reads no bodies.
func Bodiless(h http.Handler) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			hurry(rw)
		}
		h.ServeHTTP(rw, r)
	})
}

// Page answers with the page of a status.
func Page(rw http.ResponseWriter, status int) {
	rw.Header().Set("Content-Type", "text/html")
	rw.WriteHeader(status)
	_, _ = rw.Write(http1.AppendPage(nil, status, ""))
}

// A signedWriter sees to it that a back end does not add its own lines to
// those that let a foreign page read the answer.
type signedWriter struct {
	http.ResponseWriter
	cors []http1.Field
}

// WriteHeader implements [http.ResponseWriter].
func (w *signedWriter) WriteHeader(status int) {
	if status >= 200 {
		setFields(w.Header(), w.cors)
	}
	w.ResponseWriter.WriteHeader(status)
}

// ReadFrom implements [io.ReaderFrom], so that a file can be recalled.
func (w *signedWriter) ReadFrom(r io.Reader) (int64, error) { return io.Copy(w.ResponseWriter, r) }

// Unwrap is for [http.ResponseController].
func (w *signedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
