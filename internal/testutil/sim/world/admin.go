//go:build linux

package world

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/access"
)

func adminSocket(cfg *conf.Config) string {
	return cmp.Or(cfg.Gateway.Operators.Socket, access.SocketPath(cfg.File))
}

// Admin calls the admin API at its Unix socket, as the commands of kzfast do. path is like "/api/v1/sessions". request and
// response are JSON values or nil; a response of type *string gets the body as it is.
func (g *Gateway) Admin(method, path string, request, response any) error {
	p := g.process.Host.Start("kzfast", nil)
	defer p.Kill()
	return do(p, func() error {
		body, err := g.call(method, path, request)
		switch response := response.(type) {
		case nil:
		case *string:
			*response = string(body)
		default:
			err = cmp.Or(err, json.Unmarshal(body, response))
		}
		return err
	})
}

func (g *Gateway) call(method, path string, request any) (body []byte, err error) {
	if request != nil {
		if body, err = json.Marshal(request); err != nil {
			return nil, err
		}
	}
	r, err := http.NewRequestWithContext(context.Background(), method, "http://localhost"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", g.socket)
	}}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if body, err = io.ReadAll(response.Body); err == nil && response.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, bytes.TrimSpace(body))
	}
	return body, err
}
