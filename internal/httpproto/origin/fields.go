package origin

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

var (
	hCredentials = []byte("Access-Control-Allow-Credentials")
	hHeaders     = []byte("Access-Control-Allow-Headers")
	hMethods     = []byte("Access-Control-Allow-Methods")
	hOrigin      = []byte("Access-Control-Allow-Origin")
	hACMaxAge    = []byte("Access-Control-Max-Age")
	hMaxAge      = []byte("Max-Age")
	vTrue        = []byte("true")

	// x-origin must never be here: any page could forge origins.
	fixedHeaders = [...][]byte{[]byte("content-type"), []byte("authorization"), []byte("x-websocket-extensions"),
		[]byte("x-websocket-version"), []byte("x-websocket-protocol")}
)

// Fields appends the lines that the answer to the request must carry: none for
// most, the Access-Control block for an allowed foreign origin, and more on a
// preflight. They hold the origin as it was received, which they alias.
func (d *Decision) Fields(dst []http1.Field) []http1.Field {
	if d.origin == nil {
		return dst
	}
	if d.Verdict == Preflight {
		dst = d.preflight(dst)
	}
	dst = append(dst, http1.Field{Name: hCredentials, Value: vTrue})
	for _, h := range fixedHeaders {
		dst = append(dst, http1.Field{Name: hHeaders, Value: h})
	}
	return append(dst, http1.Field{Name: hOrigin, Value: d.origin})
}

func (d *Decision) preflight(dst []http1.Field) []http1.Field {
	c := d.constraint
	dst = append(dst, http1.Field{Name: hMethods, Value: allowed(c.Methods, d.askedMethod)})
	if len(c.Headers) > 0 {
		dst = append(dst, http1.Field{Name: hHeaders, Value: allowed(c.Headers, d.askedHeaders)})
	}
	if c.HasMaxAge {
		age := strconv.AppendInt(nil, c.MaxAge, 10)
		dst = append(dst, http1.Field{Name: hACMaxAge, Value: age}, http1.Field{Name: hMaxAge, Value: age})
	}
	return dst
}

// allowed returns the methods or headers for the response to a preflight. Browsers ignore the wildcard in requests with
// credentials, so the names that were asked for follow it, except X-Origin.
func allowed(configured []string, asked []byte) []byte {
	list := []byte(strings.Join(configured, ","))
	if !slices.Contains(configured, wildcard) {
		return list
	}
	for name := range http1.Items(asked, ',') {
		if len(list) >= maxAllowedBytes {
			break
		}
		if http1.IsToken(name) && !http1.EqualFold(name, "X-Origin") {
			list = append(append(list, ','), name...)
		}
	}
	return list
}

// maxAllowedBytes bounds that list, and with it the work of [Narrow].
const maxAllowedBytes = 2 << 10
