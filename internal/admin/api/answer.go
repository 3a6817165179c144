package api

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/kzfast/kzfast/internal/util/panics"
)

// A List is the answer about several members.
type List[T any] struct {
	Items   []T       `json:"items"`
	Missing []Missing `json:"missing,omitempty"`
}

// A Missing member did not answer in time, or not for this operator, or was not asked because it has failed.
type Missing struct {
	Member string `json:"member"`
	Reason string `json:"reason"`           // with the remedy if there is one
	Failed bool   `json:"failed,omitempty"` // it has failed or is paused, so it was not asked
}

// WasAsked reports whether the member counts as alive, so that it may respond to the next request.
func (m Missing) WasAsked() bool { return !m.Failed }

// Done says what a change has done or, in a preview, what it would do.
type Done struct {
	Text string `json:"text"`
	// Details and Warnings are further sentences for people. Warnings are about harm to clients or to the operator.
	Details  []string `json:"details,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// NeedsForce says, in a preview, that the change is refused without force.
	NeedsForce bool `json:"needsForce,omitempty"`

	Count int `json:"count,omitempty"` // of sessions closed, or that would be
	// BackEnd is the URI of the one that was changed, as the services list it.
	BackEnd string `json:"backEnd,omitempty"`
	// Address is set if the change applies to every backend with this host and port, or this Unix socket.
	Address string `json:"address,omitempty"`
	// Services are those whose backend was changed. OtherServices have the same server, and were left as they were.
	Services      []string `json:"services,omitempty"`
	OtherServices []string `json:"otherServices,omitempty"`
	Down          bool     `json:"down,omitempty"` // it was undrained, but failed the probe of a member
	// StickyUsers estimates how many sticky users a drained backend keeps. It is absent unless a service keeps them.
	StickyUsers *int `json:"stickyUsers,omitempty"`
	// LetsCallsFinish says that a member drains with kz:drain.mode finish.
	LetsCallsFinish bool `json:"letsCallsFinish,omitempty"`
	// LingerMs is how long such a member goes on accepting new clients.
	LingerMs int64 `json:"lingerMs,omitempty"`

	Missing []Missing `json:"missing,omitempty"` // members on which it was not done
}

// A Problem is an answer that is an error (RFC 9457).
type Problem struct {
	Status int    `json:"status"`
	Title  string `json:"title"`
	Detail string `json:"detail,omitempty"` // with what to do
}

// Error implements error.
func (p *Problem) Error() string {
	if p.Detail == "" {
		return p.Title
	}
	return p.Title + ": " + p.Detail
}

// Refuse answers with err, as it is when it is a [Problem].
func Refuse(rw http.ResponseWriter, err error) {
	var p *Problem
	if !errors.As(err, &p) {
		p = &Problem{Status: http.StatusInternalServerError, Title: err.Error()}
	}
	switch p.Status {
	case http.StatusUnauthorized:
		rw.Header().Set("WWW-Authenticate", "Bearer") // Basic would make browsers ask, and answer forged requests later
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		rw.Header().Set("Retry-After", "10")
	}
	WriteJSON(rw, p.Status, "application/problem+json", p)
}

// WriteJSON writes v as JSON, of the media type kind.
func WriteJSON(rw http.ResponseWriter, status int, kind string, v any) {
	rw.Header().Set("Content-Type", kind)
	rw.Header().Set("Cache-Control", "no-store")
	rw.WriteHeader(status)
	text := json.NewEncoder(rw)
	text.SetEscapeHTML(false) // people read remedies such as <kz:admin.realm> in a terminal
	_ = text.Encode(v)
}

// Respond writes what an endpoint answered: as CSV when it is a list and the client
// asks for that, else as JSON. A client that has the same answer already gets a 304.
func Respond(rw http.ResponseWriter, r *http.Request, v any) {
	if h, ok := v.(http.Handler); ok {
		h.ServeHTTP(rw, r)
		return
	}
	if t, ok := v.(table); ok && strings.HasPrefix(r.Header.Get("Accept"), "text/csv") {
		writeCSV(rw, r, t)
		return
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // people read it too, and no browser takes it for HTML
	if err := e.Encode(v); err != nil {
		Refuse(rw, err)
		return
	}
	body := text.Bytes()
	if r.Method == http.MethodGet {
		tag := fmt.Sprintf(`"%x"`, sha256.Sum256(body))[:17] + `"`
		rw.Header().Set("ETag", tag)
		if r.Header.Get("If-None-Match") == tag {
			rw.WriteHeader(http.StatusNotModified)
			return
		}
	}
	rw.Header().Set("Content-Type", "application/json")
	rw.Header().Set("Cache-Control", "no-store")
	_, _ = rw.Write(body)
}

// MaxBodyBytes is how long the body of a request may be.
const MaxBodyBytes = 64 << 10

// ReadBody reads the JSON that comes with a change. None at all is an empty object.
func ReadBody(r *http.Request, v any) error {
	d := json.NewDecoder(io.LimitReader(r.Body, MaxBodyBytes))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil && err != io.EOF {
		return &Problem{Status: http.StatusBadRequest, Title: "invalid JSON in the request", Detail: err.Error()}
	}
	return nil
}

// Catching answers with status 500 where h panics; the member goes on.
func Catching(c *panics.Catcher, h http.Handler) http.Handler {
	return c.Handler(h, func(rw http.ResponseWriter, err *panics.Error) {
		Refuse(rw, &Problem{Status: http.StatusInternalServerError, Title: err.Error(), Detail: panics.Remedy})
	})
}
