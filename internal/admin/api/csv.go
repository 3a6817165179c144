package api

import (
	"encoding"
	"encoding/csv"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"unicode"
)

// A table is an answer that has rows.
type table interface {
	rows() any // a slice of structs
	lacks() []Missing
	next() string
}

func (l List[T]) rows() any        { return l.Items }
func (l List[T]) lacks() []Missing { return l.Missing }
func (l List[T]) next() string     { return "" }
func (p SessionPage) next() string { return p.Next }

// writeCSV writes the rows with a head of the JSON names. What JSON has beside the rows
// stands in headers: the next page in Link, members that did not answer in Kz-Missing.
func writeCSV(rw http.ResponseWriter, r *http.Request, t table) {
	h := rw.Header()
	h.Set("Content-Type", "text/csv; charset=utf-8")
	h.Set("Cache-Control", "no-store")
	if next := t.next(); next != "" {
		q := r.URL.Query()
		q.Set("cursor", next)
		h.Set("Link", "<?"+q.Encode()+`>; rel="next"`)
	}
	for _, m := range t.lacks() {
		h.Add("Kz-Missing", url.PathEscape(m.Member))
	}
	_ = WriteCSV(rw, t.rows()) // the client is gone
}

// WriteCSV writes a slice of structs, with a head of their JSON names.
func WriteCSV(out io.Writer, items any) error {
	w := csv.NewWriter(out)
	rows := reflect.ValueOf(items)
	columns, names := columnsOf(rows.Type().Elem())
	_ = w.Write(names)
	line := make([]string, len(columns))
	for i := range rows.Len() {
		for c, column := range columns {
			line[c] = cell(rows.Index(i).Field(column))
		}
		_ = w.Write(line)
	}
	w.Flush()
	return w.Error()
}

func columnsOf(t reflect.Type) (columns []int, names []string) {
	for i := range t.NumField() {
		if name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ","); name != "" && name != "-" {
			columns, names = append(columns, i), append(names, name)
		}
	}
	return columns, names
}

// cell is a value as a spreadsheet takes it. Text that clients choose must not become a
// formula there, or an escape sequence in a terminal.
func cell(v reflect.Value) string {
	text := ""
	switch x := v.Interface().(type) {
	case encoding.TextMarshaler:
		if !v.IsZero() {
			b, _ := x.MarshalText()
			text = string(b)
		}
	default:
		if v.Kind() == reflect.String {
			text = v.String()
			break
		}
		if (v.Kind() == reflect.Slice || v.Kind() == reflect.Pointer) && v.IsNil() {
			break
		}
		b, _ := json.Marshal(x)
		return string(b)
	}
	text = strings.Map(withoutControl, text)
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return "'" + text
	}
	return text
}

// withoutControl replaces a control character or one that changes the direction of text, except for tabs and line
// feeds, which a cell can hold.
func withoutControl(r rune) rune {
	if unicode.In(r, unicode.Cc, unicode.Bidi_Control) && r != '\t' && r != '\n' {
		return unicode.ReplacementChar
	}
	return r
}
