package admin

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// explain says what this member would do with a request. It changes nothing, and is a POST because it may carry
// credentials.
func (s *Server) explain(r *http.Request) (any, error) {
	q := api.Inquiry{IsLocal: access.Operator(r.Context()).Via == "socket"}
	if err := api.ReadBody(r, &q); err != nil {
		return nil, err
	}
	return s.o.Doctor.ExplainRequest(q)
}
