package conf

import "slices"

// A word is one value of an Enum row, with the value that it gives the row's field.
type word[T comparable] struct {
	text  string
	value T
}

func means[T comparable](text string, value T) word[T] { return word[T]{text, value} }

// oneOf makes the row of an element whose value is one of a few words. Where another package acts on the option,
// the words mean that package's constants, so that nothing has to translate them.
func oneOf[T comparable](name, def, meaning string, words ...word[T]) Entry {
	e := row(name, Enum, def, meaning)
	for _, w := range words {
		e.Values, e.meanings = append(e.Values, w.text), append(e.meanings, w.value)
	}
	return e
}

// label makes the row of an element whose words are only checked and quoted in messages. It fills no field.
func label(name, def, meaning string, words ...string) Entry {
	e := row(name, Enum, def, meaning)
	e.Values = words
	return e
}

// meaningOf returns what a word of the row means, or nil for a label, and whether the row has that word.
func (e *Entry) meaningOf(text string) (value any, ok bool) {
	i := slices.Index(e.Values, text)
	if i < 0 || e.meanings == nil {
		return nil, i >= 0
	}
	return e.meanings[i], true
}

// Word returns the word by which a configuration selects a constant such as [balance.Weighted], or "" if there is none.
func Word(constant any) string {
	for _, b := range blocks {
		for _, e := range b.rows {
			if i := slices.Index(e.meanings, constant); i >= 0 {
				return e.Values[i]
			}
		}
	}
	return ""
}

// wordFor is [Word] for the checks of a block, which cannot refer to all blocks without an initialization cycle.
func wordFor[T comparable](words []word[T], value T) string {
	return words[slices.IndexFunc(words, func(w word[T]) bool { return w.value == value })].text
}

// An Override is a switch that may leave the decision to the gateway.
type Override uint8

// The values of an Override.
const (
	NoOverride Override = iota
	ForceOn
	ForceOff
)

// Or returns the configured decision, or automatic if there is none.
func (o Override) Or(automatic bool) bool { return o == ForceOn || o == NoOverride && automatic }
