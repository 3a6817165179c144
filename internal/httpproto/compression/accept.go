package compression

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Coding is a content coding. Snapshots store its numeric value.
type Coding uint8

// The codings, in rising order of preference.
const (
	Identity Coding = iota
	Gzip
	Zstd
	Brotli // only for precompressed files
)

var codingNames = [...]string{Identity: "identity", Gzip: "gzip", Zstd: "zstd", Brotli: "br"}

// String returns the name of c in HTTP headers.
func (c Coding) String() string { return codingNames[c] }

// Field returns the Content-Encoding header of c.
func (c Coding) Field() http1.Field {
	return http1.Field{Name: nameContentEncoding, Value: codingValues[c]}
}

var codingValues = [...][]byte{Gzip: []byte(Gzip.String()), Zstd: []byte(Zstd.String()), Brotli: []byte(Brotli.String())}

// Accepted lists the codings that a client accepts, best first. Unused elements are Identity.
type Accepted [3]Coding

// Accept reads the Accept-Encoding headers of a request (RFC 9110 §12.5.3). A coding that the client likes less than
// identity is left out, and so is every coding if the request says no-transform.
func Accept(request []http1.Field) Accepted {
	var value []byte
	lines := 0
	for i := range request {
		if f := &request[i]; http1.EqualFold(f.Name, "Accept-Encoding") {
			value, lines = f.Value, lines+1
		} else if http1.EqualFold(f.Name, "Cache-Control") && forbidsTransform(request[i:i+1]) {
			return Accepted{}
		}
	}
	switch { // what browsers send needs no parsing
	case lines == 0:
		return Accepted{}
	case lines == 1 && string(value) == "gzip, deflate, br, zstd":
		return Accepted{Brotli, Zstd, Gzip}
	case lines == 1 && string(value) == "gzip, deflate, br":
		return Accepted{Brotli, Gzip}
	}
	return weigh(request)
}

func weigh(request []http1.Field) Accepted {
	var last [len(codingNames)][]byte // the last list item that names each coding
	var wildcard []byte
	for item := range items(request, "Accept-Encoding") {
		switch name := nameOf(item); {
		case string(name) == "*":
			wildcard = item
		case len(name) > 1:
			if c, ok := codingOf(name); ok {
				last[c] = item
			}
		}
	}
	var weights [len(codingNames)]float64
	var named [len(codingNames)]bool
	for c, item := range last {
		if named[c] = item != nil; !named[c] {
			item = wildcard
		}
		weights[c] = weightOf(item)
	}
	var list Accepted
	n := 0
	add := func(c Coding) {
		if weights[c] > 0 && weights[c] >= weights[Identity] {
			list[n] = c
			n++
		}
	}
	for c := Brotli; c > Identity; c-- {
		if named[c] {
			add(c)
		}
	}
	for c := Gzip; c <= Brotli; c++ { // oldest coding first, which a client that sent "*" most likely supports
		if !named[c] {
			add(c)
		}
	}
	slices.SortStableFunc(list[:n], func(a, b Coding) int { return cmp.Compare(weights[b], weights[a]) })
	return list
}

// encodable returns the best accepted coding that an [Encoder] can produce.
func (a Accepted) encodable() Coding {
	if a[0] == Brotli {
		return a[1]
	}
	return a[0]
}

func codingOf(name []byte) (Coding, bool) {
	if http1.EqualFold(name, "x-gzip") { // RFC 9110 §8.4.1.3
		return Gzip, true
	}
	i := slices.IndexFunc(codingNames[:], func(known string) bool { return http1.EqualFold(name, known) })
	return Coding(i), i >= 0
}

// nameOf returns the coding in "gzip;q=0.5".
func nameOf(item []byte) []byte {
	for i, c := range item {
		if c == ';' {
			return http1.TrimBlanks(item[:i])
		}
	}
	return item
}

// maxWeightLen is how many characters of a weight are read. RFC 9110 §12.4.2 allows five.
const maxWeightLen = 16

// weightOf returns the weight in "gzip;q=0.5". A nil or malformed item has weight 0, since an uncompressed response is
// always acceptable. Exponents count as malformed, because extreme ones are very slow to parse.
func weightOf(item []byte) float64 {
	_, parameter, found := bytes.Cut(item, []byte{';'})
	if !found && item != nil {
		return 1
	}
	key, value, _ := bytes.Cut(parameter, []byte{'='})
	if !http1.EqualFold(http1.TrimBlanks(key), "q") || bytes.IndexByte(value, 'e') >= 0 || bytes.IndexByte(value, 'E') >= 0 {
		return 0
	}
	value = http1.TrimBlanks(value)
	weight, err := strconv.ParseFloat(string(value[:min(len(value), maxWeightLen)]), 64)
	if err == nil && weight >= 0 && weight <= 1 {
		return weight
	}
	return 0
}

// items yields the elements of a comma-separated header, over all its lines.
func items(fields []http1.Field, name string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, f := range fields {
			if !http1.EqualFold(f.Name, name) {
				continue
			}
			for item := range http1.Items(f.Value, ',') {
				if !yield(item) {
					return
				}
			}
		}
	}
}

// lists reports whether a comma-separated header has one of the tokens.
func lists(fields []http1.Field, name string, tokens ...string) bool {
	for item := range items(fields, name) {
		if http1.IsOneOf(item, tokens...) {
			return true
		}
	}
	return false
}

func forbidsTransform(fields []http1.Field) bool {
	return lists(fields, "Cache-Control", "no-transform")
}
