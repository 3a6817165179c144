package conf

import (
	"cmp"
	"reflect"
)

// An exception is a second default of a row, for one situation. A field gets it by the tag conf:"NAME,except".
type exception struct {
	value string // as it would be written
	when  string // completes "VALUE ..." in the reference
}

// except gives the row a second default.
func (e Entry) except(value, when string) Entry { e.exception = exception{value, when}; return e }

// zeroIsDefault has a written 0 select the default, for an option that cannot be turned off.
func (e Entry) zeroIsDefault() Entry { e.zeroDefaults = true; return e }

// unset describes a default that is no value, because it follows from the host or from other options.
func (e Entry) unset(applies string) Entry { e.Unset = applies; return e }

// shownDefault is the default in the words of the reference.
func (e *Entry) shownDefault() string {
	text := e.shownPlainDefault()
	for _, c := range e.conditional {
		text = c.value + " " + c.text + "; otherwise " + text
	}
	if e.original != nil {
		text += "; " + cmp.Or(*e.original, "unset") + " in a KAAZING file"
	}
	return text
}

func (e *Entry) shownPlainDefault() string {
	switch {
	case e.Unset != "":
		return e.Unset
	case e.exception.value != "":
		return e.Default + "; " + e.exception.value + " " + e.exception.when
	}
	return e.Default
}

// overrides reports whether an option is written with a value that replaces its default.
func (s settings) overrides(tag string) bool {
	if !s.has(tag) {
		return false
	}
	return !s.block.row(tag).zeroDefaults || !reflect.ValueOf(s.value(tag)).IsZero()
}

// valueOf returns the final value of an option. It is zero if the option has neither a value nor a default.
func valueOf[T any](s settings, tag string) T { return valueOr[T](s, tag, s.block.row(tag).Default) }

// exceptionOf is [valueOf] in the situation of the row's second default.
func exceptionOf[T any](s settings, tag string) T {
	return valueOr[T](s, tag, s.block.row(tag).exception.value)
}

func valueOr[T any](s settings, tag, text string) T {
	if s.overrides(tag) {
		text = s.text(tag)
	}
	v, _ := s.block.row(tag).parse(text)
	value, _ := v.(T)
	return value
}

// DefaultBroadcast returns the properties of a broadcast that sets none.
func DefaultBroadcast() (p BroadcastProperties) {
	settingsOf(broadcastType.properties).fill(&p)
	return p
}

// DefaultACME returns a kz:acme element that sets nothing.
func DefaultACME() (a ACME) {
	settingsOf(acmeBlock).fill(&a)
	return a
}
