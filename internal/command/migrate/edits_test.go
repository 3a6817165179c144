package migrate

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
)

// Files of Windows keep the ends of their lines.
func TestLineEnds(t *testing.T) {
	text := bytes.ReplaceAll(read(t, "testdata/2012-03.xml"), []byte("\n"), []byte("\r\n"))
	p := run([]Source{{Name: "testdata/2012-03.xml", Text: text}}, conf.Options{}, nil)
	want := strings.ReplaceAll(string(read(t, "testdata/golden/2012-03.xml.new")), "\n", "\r\n")
	if got := p.Files[0].New; got != want {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// A comment that was in what becomes a comment, or its reason, does not end it.
func TestDisable(t *testing.T) {
	for text, want := range map[string]string{
		"<a><b/></a>":                       "<a><!-- why - -> <b/> --></a>",
		"<a><b><!----></b></a>":             "<a><!-- why - -> <b><!- - - -></b> --></a>",
		"<a>\n  <b>\n  x---y -</b>\n</a>\n": "<a>\n  <!-- why - ->\n  <b>\n  x- - -y -</b>\n  -->\n</a>\n",
	} {
		doc, err := parse(text)
		if err != nil {
			t.Fatal(err)
		}
		e := &edits{text: text}
		e.disable(doc.one("b"), "why -->")
		got := e.apply()
		if got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
		if doc, err := parse(got); err != nil || len(doc.children) != 0 {
			t.Errorf("%q is read as %v, %v", got, doc, err)
		}
	}
}

// The page says what the text says, and what comes from a file is text there too.
func TestPage(t *testing.T) {
	text := bytes.ReplaceAll(read(t, "testdata/enterprise.xml"), []byte("<name>JMS</name>"), []byte("<name>&lt;script&gt;</name>"))
	p := run([]Source{{Name: "enterprise.xml", Text: text}}, conf.Options{}, nil)
	var page bytes.Buffer
	if err := p.WritePage(&page, "1.0", time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"2 January 2027, by kzfast 1.0", "service &lt;script&gt; is not started", "enterprise.xml.new:31", "Cluster Migration Checklist"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("no %q in\n%s", want, &page)
		}
	}
}
