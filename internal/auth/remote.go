package auth

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// A Remote is the login module of type kz:http: a server of one's own decides. It is
// sent a GET with the client's Authorization, and admits by any 2xx, refuses by 401 or
// 403. Remote-User and Remote-Groups of its answer name the user and, with commas
// between them, his roles; under the Basic kinds the user may go without saying.
type Remote struct {
	URL    string
	Client *http.Client // its time limit holds; it must not follow redirects
}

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
		user = c.Name
	}
	if user == "" {
		return nil, fmt.Errorf("%s responded without Remote-User", m.URL)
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
