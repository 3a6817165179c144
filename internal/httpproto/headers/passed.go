package headers

import (
	"bytes"
	"iter"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// PassedHosts says which of the forwarded hosts in a client's request reach the backend. The zero value passes none.
type PassedHosts struct {
	hosts                        Hosts
	inForwardedHost, inForwarded bool

	NeedsTrust bool // the forwarding fields of an untrusted sender are removed
}

// PassedHosts returns the forwarded hosts that can reach the backend of a service that applies r and accepts only
// hosts.
func (r *Rules) PassedHosts(hosts Hosts) PassedHosts {
	extendsForwarded := r.Injected != nil && slices.Contains(r.Injected.names, Forwarded)
	return PassedHosts{
		hosts:           hosts,
		inForwardedHost: !r.FiltersForwarding && !r.Edit.Drops([]byte(ForwardedHost)),
		inForwarded:     (!r.FiltersForwarding || extendsForwarded) && !r.Edit.Drops([]byte(Forwarded)),
	}
}

// IsEmpty reports whether no request can name a host to the backend.
func (p *PassedHosts) IsEmpty() bool { return !p.inForwardedHost && !p.inForwarded }

// In yields every value in the request fields that the backend may read as a forwarded host. isTrusted is as for
// [Hosts.From].
func (p *PassedHosts) In(fields []http1.Field, isTrusted bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if p.NeedsTrust && !isTrusted {
			return
		}
		accepted := p.hosts.From(isTrusted)
		pass := func(host []byte) bool { return !accepted.Accepts(host) || yield(host) }
		for i := range fields {
			f, more := &fields[i], true
			switch {
			case p.inForwardedHost && Alike(f.Name, ForwardedHost):
				more = yieldWords(f.Value, pass)
			case p.inForwarded && Alike(f.Name, Forwarded):
				more = yieldHostParams(f.Value, pass)
			}
			if !more {
				return
			}
		}
	}
}

// delimiters are the characters at which at least one backend ends a host.
const delimiters = `,;="\` + blanks

func isDelimiter(r rune) bool { return strings.ContainsRune(delimiters, r) }

func yieldWords(list []byte, yield func([]byte) bool) (more bool) {
	for word := range bytes.FieldsFuncSeq(list, isDelimiter) {
		if !yield(word) {
			return false
		}
	}
	return true
}

// yieldHostParams yields the word after each "host=" in a value of Forwarded. Some backends only search for that text,
// so it also counts at the end of another name and inside quotes.
func yieldHostParams(list []byte, yield func([]byte) bool) (more bool) {
	for {
		name, rest, found := bytes.Cut(list, []byte{'='})
		if !found {
			return true
		}
		list, name = rest, bytes.TrimRight(name, `"\`+blanks)
		if !http1.EqualFold(name[max(0, len(name)-len("host")):], "host") {
			continue
		}
		list = bytes.TrimLeft(list, delimiters)
		value := cutAtAny(list, `,;="`+blanks)
		word := cutAtAny(value, `\`)
		if len(word) > 0 && !yield(word) {
			return false
		}
		if len(word) < len(value) && !yield(bytes.ReplaceAll(value, []byte{'\\'}, nil)) { // a parser drops escapes (RFC 9110 §5.6.4)
			return false
		}
	}
}

// cutAtAny returns what precedes the first of chars in text.
func cutAtAny(text []byte, chars string) []byte {
	if i := bytes.IndexAny(text, chars); i >= 0 {
		return text[:i]
	}
	return text
}
