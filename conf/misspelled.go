package conf

import "strings"

// misspelled returns the element of b that was probably meant by tag, or "".
func (l *loader) misspelled(b *block, tag string) (meant string) {
	least := 0
	for _, e := range b.rows {
		if e.State == Refused || e.Until != 0 && l.ns > e.Until || e.Name == tag || !resembles(tag, e.Name) {
			continue
		}
		if d := distance(tag, e.Name); meant == "" || d < least {
			meant, least = e.Name, d
		}
	}
	return meant
}

// resembles reports whether typed is name with a slip of the pen, other separators, abbreviated words, or a word left
// out.
func resembles(typed, name string) bool {
	got, want := wordsOf(typed), wordsOf(name)
	if isSlip(strings.Join(got, ""), strings.Join(want, "")) {
		return true
	}
	if len(got) < max(len(want)-1, min(len(want), 2)) {
		return false
	}
	for _, word := range want {
		if len(got) > 0 && (isSlip(got[0], word) || len(got[0]) >= 3 && strings.HasPrefix(word, got[0])) {
			got = got[1:]
		}
	}
	return len(got) == 0
}

// isSlip allows two corrections, which swapped letters take, unless that would turn a short word into another: udp.bind
// does not mean tcp.bind.
func isSlip(typed, word string) bool {
	d := distance(typed, word)
	isSwap := d == 2 && len(typed) == len(word) && strings.Trim(typed, word) == "" && strings.Trim(word, typed) == ""
	return d == 0 || d == 1 && len(word) > 3 || isSwap || d == 2 && len(word) > 8
}

func wordsOf(name string) []string {
	return strings.FieldsFunc(strings.ToLower(strings.TrimPrefix(name, "kz:")), func(r rune) bool { return strings.ContainsRune(".-_", r) })
}
