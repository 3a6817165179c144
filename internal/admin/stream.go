package admin

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// stream tells a client what is new, once a second. It ends with the request's context:
// when the client leaves, or its login ends.
func (s *Server) stream(r *http.Request) (any, error) {
	s.refresh(r.Context(), patience)
	self := s.o.Members.Self()
	overview, err := json.Marshal(s.overview(&self))
	if err != nil {
		return nil, err
	}
	reader := s.news.Subscribe(r.Header.Get("Last-Event-ID"), overview)
	if reader == nil {
		return nil, &api.Problem{Status: http.StatusServiceUnavailable, Title: "too many streams are open", Detail: "close unused Command Center tabs"}
	}
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		defer s.news.Unsubscribe(reader)
		follow(rw, r, reader.Messages)
	}), nil
}

// follow writes messages until either side ends it.
func follow(rw http.ResponseWriter, r *http.Request, messages <-chan []byte) {
	out := http.NewResponseController(rw)
	rw.Header().Set("Content-Type", "text/event-stream")
	rw.Header().Set("Cache-Control", "no-store")
	rw.Header().Set("X-Accel-Buffering", "no") // nginx in between
	for {
		select {
		case <-r.Context().Done():
			return
		case text, ok := <-messages:
			if !ok {
				return
			}
			_ = out.SetWriteDeadline(time.Now().Add(10 * time.Second))
			if _, err := rw.Write(text); err != nil || out.Flush() != nil {
				return
			}
		}
	}
}
