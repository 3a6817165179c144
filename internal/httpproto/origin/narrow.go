package origin

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Narrow joins the answer of a back end with what the policy says to the page ([Decision.Fields]): the
// page may do what both allow. It may change fields.
//
// A back end speaks of CORS itself when its answer has an Access-Control-Allow line, or names Origin in
// Vary: then it has looked at the page, and may have granted nothing. Its lines pass, and those of the
// policy are left out: a page that it refuses does not get here. The answer to a preflight, by which
// a browser learns what else the page may ask for, has what is in both. When the back end says nothing
// about CORS, the policy decides alone, and a preflight succeeds whatever the back end's status is.
func Narrow(status int, fields, cors []http1.Field) (int, []http1.Field) {
	_, preflight := http1.Find(cors, "Access-Control-Allow-Methods")
	switch {
	case len(cors) == 0:
	case !speaks(fields):
		if preflight && status >= 300 {
			status = 200
		}
		fields = append(fields, cors...)
	case preflight:
		fields = both(fields, cors)
	}
	return status, fields
}

const corsPrefix = "Access-Control-"

func speaks(fields []http1.Field) bool {
	for i := range fields {
		if http1.HasPrefix(fields[i].Name, corsPrefix+"Allow-") {
			return true
		}
	}
	return Varies(fields)
}

// Varies reports whether an answer says that it depends on the page.
func Varies(fields []http1.Field) bool {
	return slices.ContainsFunc(fields, func(f http1.Field) bool { return http1.EqualFold(f.Name, "Vary") && http1.ListHas(f.Value, "Origin") })
}

// both is the answer to a preflight about which the back end has a say too.
func both(fields, cors []http1.Field) []http1.Field {
	page, _ := http1.Find(cors, string(hOrigin))
	granted, _ := http1.Find(fields, string(hOrigin))
	every := string(granted) == "*"
	if !every && !bytes.Equal(granted, page) {
		return fields
	}
	credentials, _ := http1.Find(fields, string(hCredentials))
	trusted := !every && string(credentials) == string(vTrue)
	answer := []http1.Field{{Name: hOrigin, Value: page}}
	if trusted {
		answer = append(answer, http1.Field{Name: hCredentials, Value: vTrue})
	}
	for _, name := range [][]byte{hMethods, hHeaders} {
		ours, theirs := slices.Collect(http1.Items(http1.JoinLines(cors, string(name)), ',')), http1.JoinLines(fields, string(name))
		if trusted || !http1.ListHas(theirs, "*") { // an asterisk is a name like others for a page that may send credentials
			ours = http1.Listed(theirs, ours)
		}
		if len(ours) > 0 {
			answer = append(answer, http1.Field{Name: name, Value: bytes.Join(ours, []byte{','})})
		}
	}
	if age := min(seconds(fields), seconds(cors)); age > 0 {
		answer = append(answer, http1.Field{Name: hACMaxAge, Value: strconv.AppendInt(nil, age, 10)})
	}
	for _, f := range fields {
		if !http1.HasPrefix(f.Name, corsPrefix) {
			answer = append(answer, f)
		}
	}
	return answer
}

// seconds is how long a browser may remember the answer to a preflight, 0 when it is not told.
func seconds(fields []http1.Field) int64 {
	v, _ := http1.Find(fields, string(hACMaxAge))
	n, _ := strconv.ParseInt(string(v), 10, 64)
	return n
}
