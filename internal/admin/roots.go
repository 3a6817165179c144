package admin

import (
	"net/http"
	"net/netip"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A Readiness is the response body of /ready?verbose.
type Readiness struct {
	Ready    bool          `json:"ready"`
	Reason   string        `json:"reason,omitempty"`
	Member   api.Member    `json:"member"`
	Others   []api.Member  `json:"others"`
	Services []api.Service `json:"services"`
}

func (s *Server) condition(r *http.Request) (any, error) {
	if !r.URL.Query().Has("verbose") {
		return http.HandlerFunc(s.ready), nil
	}
	v := Readiness{Ready: true, Member: s.o.Members.Self(), Others: s.o.Members.Others(), Services: s.o.Services.Services()}
	status := http.StatusOK
	if err := s.o.Condition.Ready(netip.Addr{}); err != nil {
		v.Ready, v.Reason, status = false, err.Error(), http.StatusServiceUnavailable
	}
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) { api.WriteJSON(rw, status, "application/json", v) }), nil
}

func (s *Server) version(*http.Request) (any, error) {
	m := s.o.Members.Self()
	v := map[string]string{"version": m.Version}
	if m.Process != nil {
		v["go"] = m.Process.Go
	}
	return v, nil
}
