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

// A Remote is the login module of type kz:http, which lets an HTTP server decide. The server gets a GET with the
// client's Authorization header, and admits the client with any 2xx, or refuses it with 401 or 403. Remote-User in the
// response names the user, and Remote-Groups lists the roles, separated by commas. With the Basic schemes, Remote-User
// defaults to the name that the client sent.
type Remote struct {
	URL    string
	Client *http.Client // its timeout applies; it must not follow redirects
	Logger *slog.Logger // nil for none

	logs          throttle.Throttle
	isNameAssumed atomic.Bool // the fallback to the user name that the client sent has been logged
}

// ErrNoUser is wrapped in the error for a server that has accepted a token without naming its user.
var ErrNoUser = errors.New("responded without Remote-User")

// NoUserRemedy tells an operator how to fix [ErrNoUser].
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
	_, _ = io.CopyN(io.Discard, res.Body, maxDiscarded) // an unread body would prevent reusing the connection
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

// logMissingUser logs that the server has admitted a client without naming a user. With the Basic schemes that is a
// supported use, and is logged only once.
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
