package h2server

import (
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// differencesFromXNet lists the requests that only one of this package and x/net's server accepts. A request that both
// accept never differs.
var differencesFromXNet = []struct {
	weAccept bool
	applies  func(s sentRequest, refusal string) bool
	reason   string
}{
	{false, refusedWith("no Host header"), "routes are chosen by host (RFC 9113 §8.3.1)"},
	{false, refusedWith("in the method", "unknown method", "a blank in the request line"), "the request line must be valid HTTP/1.1"},
	{false, refusedWith("in the request target", "segment in the path"), "a backend could take the path for another one"},
	{false, refusedWith("Bad Request: authority", "whitespace around the header host"), "the authority must be a host and a port"},
	{false, refusedWith("host is not :authority"), "a request with two hosts is malformed (RFC 9113 §8.3.1)"},
	{false, refusedWith("does not begin with a slash"), "* is only for OPTIONS (RFC 9113 §8.3.1)"},
	{false, refusedWith("content-length"), "the length frames the body for the backend, so it must be one number, and true"},
	{false, refusedWith("the header te", "out of place", "CONNECT with a path"), "x/net overlooks these fields if they are empty"},
	{false, hasTrailers, "trailers are validated like headers, since they are forwarded"},
	{false, refusedWith("net/http: bad trailer key"), "we pass a Trailer field on as it is, and a backend may refuse it"},
	{true, hasOtherScheme, "the scheme follows from the port, so :scheme is ignored"},
	{true, hasRepeatedTE, "RFC 9113 §8.2.2 restricts only the value of te"},
	{true, hasRespelledTE, "the value of te is a token, whose case and surrounding whitespace do not matter"},
	{true, hasRedundantHost, "host fields are left out if they equal :authority, in any case of letters"},
	{true, hasDroppedTrailers, "a cookie trailer, and all trailers of a body with a length, are not forwarded, and so not examined"},
	{true, hasForbiddenTrailer, "as for HTTP/1.1, it is http.proxy that drops the trailers which route or frame a request"},
}

func refusedWith(causes ...string) func(sentRequest, string) bool {
	return func(_ sentRequest, refusal string) bool {
		return slices.ContainsFunc(causes, func(cause string) bool { return strings.Contains(refusal, cause) })
	}
}

func hasTrailers(s sentRequest, refusal string) bool {
	return s.trailers != nil && (refusal == "reset: <nil>" || strings.Contains(refusal, "trailer"))
}

func hasRedundantHost(s sentRequest, _ string) bool {
	return s.has(":authority", func(authority string) bool {
		return s.has("host", func(host string) bool { return strings.EqualFold(host, authority) })
	})
}

func hasDroppedTrailers(s sentRequest, _ string) bool {
	return s.trailers != nil && (s.trailers[0] == "cookie" || s.values("content-length") != nil)
}

func hasForbiddenTrailer(s sentRequest, _ string) bool {
	return s.trailers != nil && !httpguts.ValidTrailerHeader(s.trailers[0])
}

func hasRepeatedTE(s sentRequest, _ string) bool { return len(s.values("te")) > 1 }

func hasRespelledTE(s sentRequest, _ string) bool {
	return s.has("te", func(v string) bool { return v != "trailers" && strings.EqualFold(strings.Trim(v, " \t"), "trailers") })
}

func hasOtherScheme(s sentRequest, _ string) bool {
	return s.has(":scheme", func(scheme string) bool { return scheme != "https" && scheme != "http" })
}
