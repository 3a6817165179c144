package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// Do has the API do something for an operator who has come in by another way than HTTP. The
// operator's role is checked as it is for all others. An error is an [api.Problem].
func (s *Server) Do(ctx context.Context, o api.Operator, method, path string) error {
	r, err := http.NewRequestWithContext(access.As(ctx, o), method, path, http.NoBody)
	if err != nil {
		return err
	}
	a := inside{header: make(http.Header), status: http.StatusOK}
	s.api.ServeHTTP(&a, r)
	if a.status < http.StatusMultipleChoices {
		return nil
	}
	p := &api.Problem{Title: http.StatusText(a.status)}
	_ = json.Unmarshal(a.body.Bytes(), p) // what is no problem in JSON has a status at least
	p.Status = a.status
	return p
}

// Asked counts a request that came over SNMP, op being "read" or "change"; call the function
// that it gives with an HTTP status when the request is answered.
func (s *Server) Asked(op string) (answered func(status int)) { return s.audit.Asked("snmp", op) }

// inside is an answer that stays in the process.
type inside struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (a *inside) Header() http.Header         { return a.header }
func (a *inside) WriteHeader(status int)      { a.status = status }
func (a *inside) Write(p []byte) (int, error) { return a.body.Write(p) }
