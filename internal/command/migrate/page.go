package migrate

import (
	_ "embed" // page.html
	"html/template"
	"io"
	"time"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// WritePage writes the report as a page that needs no other file: to print, or to attach to a
// change request.
func (p *Report) WritePage(w io.Writer, version string, day time.Time) error {
	first, then := p.Sections()
	return page.Execute(w, struct {
		Report        *Report
		Version, Date string
		First, Then   []Section
	}{p, version, day.Format("2 January 2006"), first, then})
}
