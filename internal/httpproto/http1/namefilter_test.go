package http1

import (
	"strings"
	"testing"
)

func TestLookupsFindAFieldHoweverItWasAdded(t *testing.T) {
	for _, name := range []string{"A", "Origin", "X_9", "~odd^", "Sec-WebSocket-Extensions"} {
		field, line := Field{[]byte(name), []byte("v")}, name+": v\r\n\r\n"
		var parsed, set, replaced Request
		var strict, loose, bareLF Response
		_, _ = parsed.Parse([]byte("GET / HTTP/1.0\r\n"+line), Limits{})
		set.SetHeaders([]Field{{}, field})
		replaced.ReplaceHeaders(func(Field) bool { return false }, field)
		_, _ = strict.Parse([]byte("HTTP/1.1 200 OK\r\n"+line), Limits{})
		_, _ = loose.ParseLoose([]byte("HTTP/1.1 200 OK\r\n" + line))
		_, _ = bareLF.ParseLoose([]byte("HTTP/1.1 200 OK\n" + name + ": v\n\n"))
		for how, h := range map[string]*fields{
			"Parse": &parsed.fields, "SetHeaders": &set.fields, "ReplaceHeaders": &replaced.fields,
			"Response.Parse": &strict.fields, "ParseLoose": &loose.fields, "ParseLoose with LF": &bareLF.fields,
		} {
			for _, asked := range []string{name, strings.ToLower(name), strings.ToUpper(name)} {
				value, _ := h.Header(asked)
				each := 0
				h.Each(asked, func([]byte) bool { each++; return true })
				if string(value) != "v" || each != 1 || h.Count(asked) != 1 || !h.HasToken(asked, "V") {
					t.Errorf("%s of %q: a lookup of %q misses it", how, name, asked)
				}
			}
		}
	}
}

func TestOnlyTheSameValidHostSkipsItsCheck(t *testing.T) {
	var r Request
	for _, c := range []struct{ target, host, want string }{
		{"/", "a:1", "a:1"}, {"/", "a:1", "a:1"}, {"http://b/", "a:1", ""}, {"/", "a:0", ""}, {"/", "a:0", ""},
		{"/", "A:1", "a:1"}, {"/", "A:1", "a:1"}, {"/", "a..", "a."}, {"/", "a.", "a"}, {"/", "", ""},
	} {
		_, err := r.Parse([]byte("GET "+c.target+" HTTP/1.1\r\nHost: "+c.host+"\r\n\r\n"), Limits{})
		if string(r.Authority) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s at %q: got %q, %v; want %q", c.target, c.host, r.Authority, err, c.want)
		}
	}
}
