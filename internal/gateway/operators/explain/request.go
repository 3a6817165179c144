package explain

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// urlParts splits a URL. Unlike net/url, which would reject or repair some targets, it leaves the target as written.
var urlParts = regexp.MustCompile(`^([A-Za-z+]+)://([^/?#@\s]+)([/?][^#\s]*)?(#.*)?$`)

// requestOf returns the URI that the client of q connects to, and the bytes that it sends.
func requestOf(q *api.Inquiry) (u conf.URI, request []byte, err error) {
	parts := urlParts.FindStringSubmatch(q.URL)
	if parts == nil {
		return u, nil, errors.New("want a URL without spaces or a user name, such as https://example.com/admin/ or ws://localhost:8000/chat")
	}
	if u, err = conf.ParseURI(parts[1] + "://" + parts[2]); err != nil {
		return u, nil, fmt.Errorf("URL %q: %w", q.URL, err)
	}
	target := "/" + strings.TrimPrefix(parts[3], "/")
	u.Path, _, _ = strings.Cut(target, "?")
	if err := validate(q); err != nil || q.Raw != nil {
		return u, bytes.Clone(q.Raw), err // cloned because the parser modifies its input
	}
	implied := []string{"Host: " + parts[2]}
	switch u.Scheme {
	case "ws", "wss":
		implied = append(implied, "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==")
	case "sse", "sse+ssl":
		implied = append(implied, "Accept: text/event-stream")
	}
	implied = slices.DeleteFunc(implied, func(line string) bool { return hasHeader(q.Headers, nameOf(line)) })
	return u, fmt.Appendf(nil, "%s %s HTTP/1.1\r\n%s\r\n\r\n", cmp.Or(q.Method, http.MethodGet), target, strings.Join(append(implied, q.Headers...), "\r\n")), nil
}

func validate(q *api.Inquiry) error {
	for _, line := range slices.Concat(q.Headers, q.AuthHeaders) {
		if strings.Index(line, ":") < 1 || strings.ContainsAny(line, "\r\n") {
			return fmt.Errorf("header %q: want one line of the form 'Name: value'", line)
		}
	}
	switch {
	case strings.ContainsAny(q.Method+q.User, "\r\n"):
		return errors.New("a method or user name must not have a line break")
	case len(q.Roles) > 0 && q.User == "":
		return errors.New("roles need a user; add --user NAME")
	case slices.ContainsFunc(q.AuthStatus, func(status int) bool { return status < 200 || status > 599 }):
		return errors.New("the status of an authentication server must be between 200 and 599")
	}
	return nil
}

func nameOf(header string) string {
	name, _, _ := strings.Cut(header, ":")
	return strings.TrimSpace(name)
}

func valueOf(header string) string {
	_, value, _ := strings.Cut(header, ":")
	return strings.TrimSpace(value)
}

func hasHeader(headers []string, name string) bool {
	return slices.ContainsFunc(headers, func(h string) bool { return strings.EqualFold(nameOf(h), name) })
}

// splitHead returns the first line and the headers of a message that the gateway has written.
func splitHead(message string) (first string, headers []string) {
	head, _, _ := strings.Cut(message, "\r\n\r\n")
	lines := strings.Split(head, "\r\n")
	return lines[0], lines[1:]
}
