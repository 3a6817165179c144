package client

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto"
)

// maxAnswer bounds the head of the server's answer, in bytes.
const maxAnswer = 64 << 10

// followHeader tells a balancer that its redirects are followed, and that the
// client comes back to the balancer when the member is lost. "optional" lets the
// balancer serve the client itself, which saves a handshake. "followed" tells the
// member that the client came by a redirect. "moving" lets a crowded member defer a move.
const followHeader = "Kz-Redirect"

// memberHeader names the member when a balancer serves the client itself instead of redirecting it.
const memberHeader = "Kz-Location"

// maxRetryAfter bounds what a server may ask for.
const maxRetryAfter = time.Hour

// An answer is a response head that outlives its buffer.
type answer struct {
	status int
	reason string
	header http.Header
	small  bool // messages may be compressed

	hasLowerCaseLocation bool // the header is spelled "location"
}

func newAnswer(r *http1.Response) *answer {
	a := &answer{status: r.Status, reason: string(r.Reason), header: http.Header{}}
	for _, f := range r.Headers() {
		a.header.Add(string(f.Name), string(f.Value))
		a.hasLowerCaseLocation = a.hasLowerCaseLocation || string(f.Name) == "location"
	}
	return a
}

func (a *answer) cookies() []*http.Cookie { return (&http.Response{Header: a.header}).Cookies() }

// shake sends the handshake for u and reads the answer; rest holds what came
// behind it. token names the handshake for a [waitProbe], unless it is empty.
func (d *dialer) shake(c net.Conn, u *url.URL, token string) (a *answer, rest []byte, err error) {
	h, err := d.handshake(u)
	if err != nil {
		return nil, nil, err
	}
	if d.follows() {
		h.Headers = append(h.Headers, http1.Field{Name: []byte(positionHeader), Value: []byte(d.cursor.pin())})
	}
	if token != "" {
		h.Headers = append(h.Headers, http1.Field{Name: []byte(waitHeader), Value: []byte(token)})
	}
	request, err := h.Append(nil)
	if err != nil {
		return nil, nil, err
	}
	if _, err := c.Write(request); err != nil {
		return nil, nil, err
	}
	var r http1.Response
	rest, err = readHead(c, &r)
	if err != nil {
		return nil, nil, err
	}
	a = newAnswer(&r)
	if r.Status == http.StatusSwitchingProtocols {
		if _, err := h.Check(&r); err != nil {
			return nil, nil, fmt.Errorf("%w: %w", ErrHandshake, err)
		}
		a.small = h.Deflated
	}
	return a, rest, nil
}

// handshake collects what the request for u says.
func (d *dialer) handshake(u *url.URL) (*wsproto.Handshake, error) {
	var nonce [16]byte
	if _, err := rand.Read(nonce[:]); err != nil {
		return nil, err
	}
	h := &wsproto.Handshake{
		Host: u.Host, Target: u.RequestURI(), Key: wsproto.Key(nonce),
		Origin: d.o.Origin, Protocols: d.protocols, Deflate: d.o.Compress,
	}
	var cookies []string
	for _, c := range d.o.Jar.Cookies(webURL(u)) {
		cookies = append(cookies, c.Name+"="+c.Value)
	}
	h.Cookie = strings.Join(cookies, "; ")
	header, user := d.header, u.User
	if d.isAnonymous {
		header, user = nil, nil
	}
	for name, values := range header {
		for _, v := range values {
			h.Headers = append(h.Headers, http1.Field{Name: []byte(name), Value: []byte(strings.TrimSpace(v))})
		}
	}
	if d.o.MaxRedirects > 0 && !d.stays && d.header.Get(followHeader) == "" {
		says := "follow, optional"
		if u.Host != d.origin.Host || u.Path != d.origin.Path {
			says += ", followed"
		} else if d.canDefer {
			says += ", moving"
		}
		h.Headers = append(h.Headers, http1.Field{Name: []byte(followHeader), Value: []byte(says)})
	}
	if d.mover != "" && d.header.Get(moveHeader) == "" {
		h.Headers = append(h.Headers, http1.Field{Name: []byte(moveHeader), Value: []byte(d.mover)})
	}
	if d.o.Ping > 0 && d.header.Get(progressHeader) == "" {
		h.Headers = append(h.Headers, http1.Field{Name: []byte(progressHeader), Value: []byte("Y")})
	}
	if !d.o.NoResume && d.header.Get(sessionHeader) == "" {
		h.Headers = append(h.Headers, http1.Field{Name: []byte(sessionHeader), Value: []byte(strings.TrimSuffix(d.word+"."+d.sessionID, "."))})
	}
	if user != nil && d.header.Get("Authorization") == "" {
		h.Headers = append(h.Headers, http1.Field{Name: []byte("Authorization"), Value: []byte(basic(user))})
	}
	return h, nil
}

// follows reports whether we ask for places: a single Conn has no use for them.
func (d *dialer) follows() bool { return d.mover != "" && d.header.Values(positionHeader) == nil }

// basic is what a user of a URI shows (RFC 7617).
func basic(user *url.Userinfo) string {
	password, _ := user.Password()
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password))
}

// readHead reads the final response head, past interim ones, and returns the
// bytes behind it. r aliases a buffer of its own.
func readHead(c net.Conn, r *http1.Response) (rest []byte, err error) {
	lim := http1.Limits{MaxBytes: maxAnswer}
	var b []byte
	for {
		b = slices.Grow(b, readBytes)
		n, err := c.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if n == 0 && err != nil {
			return nil, err
		}
		head, err := r.ParseFinal(&b, lim)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrHandshake, err)
		}
		if head > 0 {
			return b[head:], nil
		}
	}
}

// location returns the target of a redirect that is followed, else "".
func (a *answer) location() string {
	switch a.status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return a.header.Get("Location")
	}
	return ""
}

// member returns the URI of the member that has accepted the handshake for u.
func (a *answer) member(u *url.URL) *url.URL {
	name := a.header.Get(memberHeader)
	if name == "" {
		return u
	}
	member, err := redirected(u, name)
	if err != nil {
		return u
	}
	return member
}

func (a *answer) refusal(now time.Time) *StatusError {
	return &StatusError{Code: a.status, Reason: a.reason, Header: a.header, RetryAfter: retryAfterOf(a.status, a.header, now)}
}

// retryAfterOf returns the Retry-After of a 503 or 429 response, or 0.
func retryAfterOf(status int, h http.Header, now time.Time) time.Duration {
	if status != http.StatusServiceUnavailable && status != http.StatusTooManyRequests {
		return 0
	}
	return retryAfter(h.Get("Retry-After"), now)
}

// retryAfter reads seconds or a date (RFC 9110 §10.2.3); nonsense counts as 0.
func retryAfter(v string, now time.Time) time.Duration {
	var d time.Duration
	if n, err := strconv.ParseUint(v, 10, 31); err == nil {
		d = time.Duration(n) * time.Second
	} else if t, err := http.ParseTime(v); err == nil {
		d = t.Sub(now)
	}
	return min(max(d, 0), maxRetryAfter)
}
