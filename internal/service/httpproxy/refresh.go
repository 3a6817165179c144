package httpproxy

import "regexp"

// refreshURL finds the URL in the value of a Refresh header, in the forms that browsers take: "0;url=/x", "5,
// URL='/x'", "0 /x".
var refreshURL = regexp.MustCompile(`(?i)^[\d.]+(?:\s*[;,]\s*|\s+)(?:url\s*=\s*)?(?:'([^']*)|"([^"]*)|(.*))`)

// mapRefresh applies mapURL to the URL in the value of a Refresh header, if it has one.
func mapRefresh(value string, mapURL func(string) string) string {
	groups := refreshURL.FindStringSubmatchIndex(value)
	for i := 2; i < len(groups); i += 2 {
		if start, end := groups[i], groups[i+1]; start < end {
			return value[:start] + mapURL(value[start:end]) + value[end:]
		}
	}
	return value
}
