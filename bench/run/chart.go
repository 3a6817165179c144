package run

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"strings"
)

// The layout of the chart, in pixels. Its axis is logarithmic, so that half the cost looks as large as twice the cost.
const (
	chartWidth = 900
	lineHeight = 18
	chartTop   = 48
	labelsEnd  = 400 // titles end here
	parity     = 665 // the place of the ratio 1
	doubling   = 70
	longestBar = 3 // doublings; the figure beside a longer bar is exact
)

var barColors = map[outcome]string{won: "#1a7f64", tied: "#8c959f", unresolved: "#d0d7de", lost: "#cf5c1f"}

// chart draws the rows that compare kzfast with other products, as SVG.
func chart(rows []ratioRow) []byte {
	var bars bytes.Buffer
	text := func(x float64, y int, attributes, content string) {
		fmt.Fprintf(&bars, `<text x="%.0f" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(content))
	}
	y, group := chartTop, -1
	for _, row := range rows {
		if !row.counts() {
			continue
		}
		if row.group() != group {
			y, group = y+lineHeight*3/2, row.group()
			text(labelsEnd, y, `text-anchor="end" font-weight="bold"`, groups[group].title)
		}
		y += lineHeight
		length := doubling * min(max(math.Log2(row.Ratio.Mean), -longestBar), longestBar)
		text(labelsEnd, y, `text-anchor="end"`, strings.ReplaceAll(row.Title, "`", ""))
		fmt.Fprintf(&bars, `<rect x="%.0f" y="%d" width="%.0f" height="12" fill="%s"/>`+"\n", parity+min(length, 0), y-10, max(math.Abs(length), 1), barColors[row.Ratio.Outcome])
		if length > 0 { // the figure stands on the side without a bar
			text(parity-6, y, `text-anchor="end"`, formatRatio(row.Ratio.Mean)+"× "+row.Peer)
		} else {
			text(parity+6, y, `text-anchor="start"`, formatRatio(row.Ratio.Mean)+"× "+row.Peer)
		}
	}
	text(parity-6, lineHeight, `text-anchor="end" font-weight="bold"`, "kzfast costs less")
	text(parity+6, lineHeight, `font-weight="bold"`, "kzfast costs more")
	var grid bytes.Buffer
	for i, label := range []string{"⅛", "¼", "½", "1", "2", "4", "8"} {
		x := parity + doubling*(i-longestBar)
		text(float64(x), chartTop-6, `text-anchor="middle"`, label+"×")
		fmt.Fprintf(&grid, `<path d="M%d %dV%d" stroke="#e4e8ec"/>`+"\n", x, chartTop, y+6)
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="12" fill="#1f2328">`+"\n"+
		`<title>kzfast's cost divided by that of the best other server, written by make benchpublish</title>`+"\n"+
		`<rect width="100%%" height="100%%" fill="#fff"/>`+"\n%[3]s%[4]s</svg>\n", chartWidth, y+lineHeight, grid.Bytes(), bars.Bytes())
}
