package headers

import (
	"maps"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A ClaimField names the header field that carries one claim of the user's token.
type ClaimField struct{ Name, Claim string }

// EncodeClaims returns the form in which a [Login] holds claims: a line for each, with its name, a tab and its value. The
// form is part of snapshots and of the logins that members share. A claim that a field cannot carry unchanged is left out.
func EncodeClaims(claims map[string]string) string {
	if len(claims) == 0 {
		return ""
	}
	return encodeClaims(claims)
}

// encodeClaims is separate so that the check for a login without claims is inlined.
func encodeClaims(claims map[string]string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		if value := claims[name]; isVerbatim(value) && !strings.ContainsAny(name, "\t\n") {
			b.WriteString(name + "\t" + value + "\n")
		}
	}
	return b.String()
}

// appendClaims appends a field for each of e.Claims that the encoded claims have.
func (e *Edit) appendClaims(fields []http1.Field, claims string) []http1.Field {
	for line := range strings.SplitSeq(claims, "\n") {
		claim, value, _ := strings.Cut(line, "\t")
		for _, f := range e.Claims {
			if f.Claim == claim && isVerbatim(value) {
				fields = append(fields, http1.Field{Name: []byte(f.Name), Value: []byte(value)})
			}
		}
	}
	return fields
}
