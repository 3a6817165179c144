package front

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// odd refuses a request that only a service could serve that passes it on as it came.
func (x *exchange) odd(r *http1.Request) outcome {
	x.port.Faults.count(r.Odd)
	x.refused(BadRequest, nil, r, r.Odd)
	return x.refuse(r.Odd)
}
