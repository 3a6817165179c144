package echo

import "net/http"

// Handler answers each HTTP request with its own content, as it comes. Browsers never take
// that for a page.
var Handler http.Handler = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
	h, c := rw.Header(), http.NewResponseController(rw)
	h.Set("Content-Type", "application/octet-stream")
	h.Set("X-Content-Type-Options", "nosniff")
	_ = c.EnableFullDuplex() // without it, net/http reads the rest before it answers
	piece := make([]byte, 16<<10)
	for {
		n, err := r.Body.Read(piece)
		if n > 0 {
			if _, failed := rw.Write(piece[:n]); failed != nil {
				return
			}
			if err == nil {
				_ = c.Flush()
			}
		}
		if err != nil {
			return
		}
	}
})
