package http1

// SetHeaders replaces the header lines of r, which reuses the memory of list from then on. The lines that frame the
// body or name the host must stay as they were parsed.
func (r *Request) SetHeaders(list []Field) {
	r.list, r.names = list, nameFilter{}
	for i := range list {
		r.names.add(list[i].Name)
	}
}

// WithoutToken returns a comma-separated list minus the elements that equal token, ignoring case. It copies only if it
// removes an element.
func WithoutToken(list []byte, token string) []byte {
	return TrimBlanks(without(list, ',', func(element []byte) bool { return EqualFold(TrimBlanks(element), token) }))
}
