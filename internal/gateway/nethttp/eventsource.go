package nethttp

import (
	"bytes"
	"net/http"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// comesBack answers an EventSource that we refuse for now with that status, as loops do
// ([front.ComeBack]). What a back end or the Command Center says itself is passed on.
func (q *Request) comesBack(status int) bool {
	if q.status != 0 || !front.Temporary(status) || q.relayed {
		return false
	}
	if lent := lentOf(q.r); lent == nil || !lent.EventSource {
		return false
	}
	if a, ok := q.pages.Handlers[q.route].(*Handler); ok && a.Plain {
		return false
	}
	var a http1.Reply
	front.ComeBack(&a)
	head := q.Header()
	head.Del("Retry-After")
	head.Del("Content-Length")
	for _, f := range a.Fields {
		head.Set(string(f.Name), string(f.Value))
	}
	q.WriteHeader(http.StatusOK)
	q.Write(a.Body)
	q.over = true
	return true
}

// RefusalOf is what an EventSource gets in the place of refusal, nil for others. Every page may read it:
// it is the same for all.
func RefusalOf(request []byte) []byte {
	if !bytes.Contains(request, []byte("text/event-stream")) {
		return nil
	}
	var r http1.Request
	if n, err := r.Parse(request, http1.Limits{}); n == 0 || err != nil || !front.IsEventSource(&r) {
		return nil
	}
	var a http1.Reply
	front.ComeBack(&a)
	if page, ok := r.Header("Origin"); ok {
		a.Add([]byte("Access-Control-Allow-Credentials"), []byte("true"))
		a.Add([]byte("Access-Control-Allow-Origin"), page)
	}
	return a.Append(nil)
}
