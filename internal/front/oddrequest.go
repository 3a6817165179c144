package front

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// takesOdd reports whether the site of r gets an odd request. An application's route may have an escaped slash.
func (r *Route) takesOdd(head *http1.Request) bool {
	app, ok := unwrap(r.Site).(interface{ HasFallback() bool })
	return r.Passes || r.TakesOdd || ok && app.HasFallback() && (string(head.Method) == "GET" || string(head.Method) == "HEAD")
}

// odd refuses a request that only a service could serve that passes it on as it came.
func (x *exchange) odd(r *http1.Request) outcome {
	x.port.Faults.count(r.Odd)
	x.refused(BadRequest, nil, r, r.Odd)
	return x.refuse(r.Odd)
}
