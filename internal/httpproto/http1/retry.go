package http1

// CanRetry reports whether a request may safely be sent twice: it has no body, and its method is idempotent by RFC 9110
// §9.2.2, which covers PUT, DELETE and the methods that the IANA registry lists as safe. method is the method sent to
// the server, which differs from r.Method if the client used a method override.
func (r *Request) CanRetry(method []byte) bool {
	switch string(method) {
	case "PUT", "DELETE", "GET", "HEAD", "OPTIONS", "PRI", "PROPFIND", "QUERY", "REPORT", "SEARCH", "TRACE":
		return !r.HasBody()
	}
	return false
}
