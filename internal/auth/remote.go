package auth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A Remote is the login module of type kz:http: a server of one's own decides. It is
// sent a GET with the client's Authorization, and admits by any 2xx, refuses by 401 or
// 403. Remote-User and Remote-Groups of its answer name the user and, with commas
// between them, his roles; under the Basic kinds the user may go without saying.
type Remote struct {
	URL    string
	Client *http.Client // its time limit holds; it must not follow redirects
	Logger *slog.Logger // nil for none

	logs          throttle.Throttle
	isNameAssumed atomic.Bool // and the log has said so
}

// ErrNoUser is in the error for a server that has admitted a token without naming its user.
var ErrNoUser = errors.New("responded without Remote-User")

// NoUserRemedy is what an operator does about [ErrNoUser].
const NoUserRemedy = "have the server send Remote-User, or use <kz:forward.auth>, which admits by any 2xx"

// maxDiscarded is how many bytes of a response body are read, so that its connection can be used again.
const maxDiscarded = 64 << 10

// Login implements [Login].
func (m *Remote) Login(ctx context.Context, c *Credentials) ([]string, error) {
	if err := mayAsk(ctx); err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, m.URL, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", c.Scheme.Word()+" "+c.Token)
	res, err := m.Client.Do(r)
	if err != nil {
		return nil, err
	}
	_, _ = io.CopyN(io.Discard, res.Body, maxDiscarded) // an unread body would cost the connection
	res.Body.Close()
	switch {
	case res.StatusCode == http.StatusUnauthorized, res.StatusCode == http.StatusForbidden:
		return nil, ErrRefused
	case res.StatusCode/100 != 2:
		return nil, fmt.Errorf("%s returned %s", m.URL, res.Status)
	}
	user := res.Header.Get("Remote-User")
	if user == "" {
		m.logMissingUser(res.StatusCode, c)
		user = c.Name
	}
	if user == "" {
		return nil, fmt.Errorf("%s %w", m.URL, ErrNoUser)
	}
	principals := []string{user}
	for _, line := range res.Header.Values("Remote-Groups") {
		for role := range strings.SplitSeq(line, ",") {
			if role = strings.TrimSpace(role); role != "" {
				principals = append(principals, role)
			}
		}
	}
	return principals, nil
}

// logMissingUser explains what becomes of a client whom the server admits without naming a user. Under Basic that is a
// supported use, and is said only once.
func (m *Remote) logMissingUser(status int, c *Credentials) {
	const message = "login server responded without Remote-User"
	switch {
	case m.Logger == nil:
	case c.Name == "" && m.logs.First(message, time.Now()):
		m.Logger.Warn(message, "url", secrets.Hide(m.URL), "status", status, "result", "the client gets 503",
			"remedy", NoUserRemedy)
	case c.Name != "" && !m.isNameAssumed.Swap(true):
		m.Logger.Info(message, "url", secrets.Hide(m.URL), "status", status, "result", "clients are logged in under the name that they give")
	}
}
