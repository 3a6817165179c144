//go:build linux

package compatibility

import "strings"

// correctedTags has the old and the new entity tag of each file. Those of 1.3.0 ignored the content, so a build with fixed file
// times got a stale 304. Like [corrections], the list starts empty whenever harness.Latest moves.
var correctedTags = strings.NewReplacer(
	"083ce68bcd57550c", "5a7c39c2e7fb7819",
	"0c487509462d69fe", "e6a6d4939d1d5195",
	"0e170cbf798d6f9c", "3148cdc7d195087b",
	"1ca6310eebc1d1df", "18149a6e6875cfb5",
	"1f057b8360d5953a", "f7c1e0976b1f6386",
	"34672e41ae7f1daf", "f7cda134890307a6",
	"43cf2884414ea3c4", "09bad7193512904b",
	"45b2c57189e19bbb", "e9c37fee6f1bf524",
	"60d6a93a501a7d99", "ba923fa1973d500e",
	"a6d9254e6871e0d7", "c8e2eb765d14aa0c",
	"c81ad0b350e58897", "48bc4b25d82927c5",
	"ecd524623691a422", "66a6576164f6e41b",
	"faa0eb3ffda1e0b0", "6cf77701815a3777",
	"fd27b01ed8c1c139", "51560a813e3bafa6",
	"3e28d2fbca7f4803", "0177138362672fe4",
	"4457abf4aa1f9d2b", "41a253b11b74e831",
	"6f9788c8693c459b", "b225c217ad2f8bde",
	"7341d836804086a7", "9c070301d1986f3e",
	"c209d8b00453f9a6", "cc0cdacf5ac3295f",
	"edb7668e36e59163", "bd7d3fba8536aa2c",
	"fe03c23f5cc5e18f", "7b918f996de36513",
)

func withCorrectedTags(was results) results {
	corrected := make(results)
	for input, lines := range was {
		for _, line := range lines {
			corrected[input] = append(corrected[input], correctedTags.Replace(line))
		}
	}
	return corrected
}

// folderRoute is for the route of an application that is also a folder.
func folderRoute(origin, path string) []correction {
	const (
		reason = "the redirect changed the route"
		app    = `status 200 | Accept-Ranges: bytes | Cache-Control: no-cache | Content-Length: 6 | Content-Type: text/html | Etag: W/"18149a6e6875cfb5" | ` +
			"Last-Modified: Wed, 04 Mar 2020 05:06:07 GMT | Vary: Sec-Fetch-Dest, Accept"
	)
	redirect := "status 302 | Content-Length: 0 | Location: " + path + "/"
	return []correction{{"GET " + origin + path, redirect, app + ` | body "<p>app"`, reason}, {"HEAD " + origin + path, redirect, app, reason}}
}
