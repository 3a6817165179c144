package cli

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// patience is how long an answer may take. A member waits 2 s for the others.
const patience = 15 * time.Second

// A gateway is the one that is asked.
type gateway struct {
	name   string // for people
	socket string // "" for one that is asked over the network
	base   string // URL, with a slash at its end
	token  string
	http   *http.Client
	ctx    context.Context // of the command
}

// apiPath is where the JSON lies below the base.
const apiPath = "api/v1/"

// get asks for an answer of type T.
func get[T any](g *gateway, path string, query url.Values) (v T, err error) {
	return v, g.send(http.MethodGet, path, query, nil, &v)
}

// send asks for something or has something done. path lies below the API.
func (g *gateway) send(method, path string, query url.Values, body, answer any) error {
	ctx, cancel := context.WithTimeout(g.ctx, patience)
	defer cancel()
	r, err := g.open(ctx, method, apiPath+path, query, body)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if err := json.NewDecoder(r.Body).Decode(answer); err != nil {
		return fail(Unreached, "%s: the response was cut off: %v", g.name, err)
	}
	return nil
}

// open asks, and gives the answer as it comes. The caller closes its body.
func (g *gateway) open(ctx context.Context, method, path string, query url.Values, body any, accept ...string) (*http.Response, error) {
	var sent io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		sent = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, g.base+path+"?"+query.Encode(), sent)
	if err != nil {
		return nil, fail(Usage, "%v", err)
	}
	r.Header.Set("X-Requested-With", "kzfast")
	for _, kind := range accept {
		r.Header.Add("Accept", kind)
	}
	if sent != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if g.token != "" {
		r.Header.Set("Authorization", "Bearer "+g.token)
	}
	answer, err := g.http.Do(r)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // without the URL
		}
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, fail(Unreached, "%s: no response within %v: the process is paused or its machine overloaded; try another member", g.name, patience)
		}
		if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
			return nil, fail(Unreached, "%s: %v; pass this authority's certificate with --cacert", g.name, err)
		}
		return nil, fail(Unreached, "%s: %v", g.name, err)
	}
	if answer.StatusCode/100 != 2 {
		defer answer.Body.Close()
		return nil, refusal(answer)
	}
	return answer, nil
}

// refusal is the error that a gateway answered with.
func refusal(answer *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
	p := api.Problem{Status: answer.StatusCode}
	if json.Unmarshal(text, &p) != nil || p.Title == "" {
		p.Title = answer.Status
		if p.Detail, _, _ = strings.Cut(strings.TrimSpace(string(text)), "\n"); answer.StatusCode == http.StatusNotFound {
			p.Detail = "use the address in kz:admin.listen, and the same kzfast version as the gateway"
		}
	}
	switch answer.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return fail(Refused, "refused: %s", clean(p.Error()))
	case http.StatusBadRequest:
		return fail(Usage, "%s", clean(p.Error()))
	}
	return fail(No, "%s", clean(p.Error()))
}
