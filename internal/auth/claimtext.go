package auth

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"
)

// claimTexts returns the text of each named claim in the payload of a token. It leaves out the claims whose text is not
// [plain], and returns nil without names.
func claimTexts(payload string, names []string) map[string]string {
	if len(names) == 0 {
		return nil
	}
	b, err := encoding.DecodeString(payload)
	if err != nil {
		return nil
	}
	var claims map[string]any
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber() // A float64 would round a long ID to that of another tenant.
	if d.Decode(&claims) != nil {
		return nil
	}
	texts := make(map[string]string)
	for _, name := range names {
		if text := textOf(claim(claims, name)); isIntact(text) {
			texts[name] = text
		}
	}
	return texts
}

// isIntact reports whether text is [plain], and lacks the character that JSON decoding puts in place of invalid Unicode,
// which would make different values equal.
func isIntact(text string) bool { return plain(text) && !strings.ContainsRune(text, utf8.RuneError) }

// textOf returns a string as it is, "" for null, and the elements of a flat array separated by commas, without those that
// would make the list ambiguous. Everything else is JSON.
func textOf(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	case []any:
		if slices.ContainsFunc(v, isComposite) {
			break
		}
		var list []string
		for _, element := range v {
			if text := textOf(element); isIntact(text) && !strings.Contains(text, ",") {
				list = append(list, text)
			}
		}
		return strings.Join(list, ",")
	}
	text, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(text)
}

func isComposite(v any) bool {
	switch v.(type) {
	case []any, map[string]any:
		return true
	}
	return false
}
