package auth

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"
)

// A signedToken is a JWT in its compact form, taken apart once (RFC 7515 §7.1).
//
//	eyJhbGciOi...  .  eyJpc3MiOi...  .  MEUCIQD...
//	head              claims            signature
//	|------- signed -------------|
type signedToken struct {
	alg, kid          string
	signed, signature []byte
	claims            string // not read before the signature is known to be good
}

// encoding has one text for the same bytes, so that no two tokens are the same.
var encoding = base64.RawURLEncoding.Strict()

// parseToken reads the head of a token. Whatever that says of keys is not believed, but for their name.
func parseToken(text string) (t signedToken, ok bool) {
	head, rest, _ := strings.Cut(text, ".")
	claims, signature, found := strings.Cut(rest, ".")
	if !found || strings.Contains(signature, ".") {
		return t, false
	}
	fields := readObject(head)
	t.alg, _ = fields["alg"].(string)
	t.kid, _ = fields["kid"].(string)
	if _, extended := fields["crit"]; extended || t.alg == "" { // by what we do not know (RFC 7515 §4.1.11)
		return t, false
	}
	t.claims, t.signed = claims, []byte(text[:len(head)+1+len(claims)])
	var err error
	t.signature, err = encoding.DecodeString(signature)
	return t, err == nil
}

// readObject decodes base64 of a JSON object, nil when it is none. Names count by their letters' case.
func readObject(text string) (fields map[string]any) {
	b, err := encoding.DecodeString(text)
	if err != nil || json.Unmarshal(b, &fields) != nil {
		return nil
	}
	return fields
}

// moment reads a NumericDate (RFC 7519 §2); the zero time when there is none.
func moment(v any) time.Time {
	seconds, _ := v.(float64)
	if text, ok := v.(string); ok {
		seconds, _ = strconv.ParseFloat(text, 64)
	}
	if !(seconds > 0 && seconds < math.MaxInt32*100) {
		return time.Time{}
	}
	whole, part := math.Modf(seconds)
	return time.Unix(int64(whole), int64(part*1e9))
}

// claim gives the value of a claim, nil when there is none. Dots lead into objects, and may also be part of a name at
// any level. The longest name wins.
func claim(claims map[string]any, name string) any {
	if v, ok := claims[name]; ok {
		return v
	}
	for dot := strings.LastIndexByte(name, '.'); dot >= 0; dot = strings.LastIndexByte(name[:dot], '.') {
		if inner, ok := claims[name[:dot]].(map[string]any); ok {
			if v := claim(inner, name[dot+1:]); v != nil {
				return v
			}
		}
	}
	return nil
}

// userName reads a claim that is text or a whole number. A number that a float64 may have rounded could be another
// user's, and names nobody.
func userName(v any) string {
	if n, ok := v.(float64); ok && n == math.Trunc(n) && math.Abs(n) < 1<<53 {
		return strconv.FormatInt(int64(n), 10)
	}
	name, _ := v.(string)
	return name
}

// words lists the strings of a claim: a list, or text with blanks.
func words(v any) (words []string) {
	switch v := v.(type) {
	case string:
		return strings.Fields(v)
	case []any:
		for _, w := range v {
			if s, ok := w.(string); ok {
				words = append(words, s)
			}
		}
	}
	return words
}
