package wse

import (
	"fmt"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// CheckCreated judges the head of the answer to a create that has offered protocol, "" for none,
// and no extension (protocol.md §6.3).
func CheckCreated(r *http1.Response, protocol string) error {
	contentType, _ := r.Header("Content-Type")
	chosen, _ := r.Header("X-WebSocket-Protocol")
	extension, _ := r.Header("X-WebSocket-Extensions")
	switch {
	case r.Status != 201:
		return fmt.Errorf("create refused: %d %.64s", r.Status, r.Reason)
	case !plainUTF8(contentType):
		return fmt.Errorf("create answered with content type %.64q", contentType)
	case len(chosen) > 0 && string(chosen) != protocol:
		return fmt.Errorf("subprotocol %.64q was not offered", chosen)
	case len(extension) > 0:
		return fmt.Errorf("extension %.64q was not offered", extension)
	}
	return nil
}

// IsDownstream reports whether r can be the answer to a downstream request in a binary encoding.
func IsDownstream(r *http1.Response) bool {
	contentType, _ := r.Header("Content-Type")
	return http1.EqualFold(contentType, octetStream)
}

// ParseCreated finds where the upstream and the downstream requests go: the paths and queries of the
// URLs that a create is answered with. Their hosts are those by which the server knows itself,
// and may mean nothing to a client behind a proxy.
func ParseCreated(body string) (up, down string, err error) {
	up, rest, _ := strings.Cut(body, "\n")
	down, _, _ = strings.Cut(rest, "\n")
	if up, err = target(up); err == nil {
		down, err = target(down)
	}
	return up, down, err
}

func target(url string) (string, error) {
	scheme, rest, _ := strings.Cut(url, "://")
	i := strings.IndexByte(rest, '/')
	if scheme != "http" && scheme != "https" || i < 0 || !http1.IsTarget(rest[i:]) {
		return "", fmt.Errorf("data URL %.200q", url)
	}
	return rest[i:], nil
}

// WithToken adds a query token, such as ".ki=p", to a request target.
func WithToken(target, token string) string {
	if strings.Contains(target, "?") {
		return target + "&" + token
	}
	return target + "?" + token
}
