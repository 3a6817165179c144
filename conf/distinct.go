package conf

import "strings"

// asOfHTTPProxy turns a finding about the service for the WebSockets of an http.proxy into one about that http.proxy.
var asOfHTTPProxy = strings.NewReplacer(webSocketsSuffix+`"`, `"`, "ws://", "http://", "wss://", "https://", "ws.bind", "http.bind", "wss.bind", "https.bind")

// Distinct returns the findings without repetitions. An http.proxy with a grace period or a handover is two services,
// which have the same faults at the same places.
func (ds Diagnostics) Distinct() (distinct Diagnostics) {
	seen := make(map[Diagnostic]bool)
	for _, d := range ds {
		key := d
		if key.Text = asOfHTTPProxy.Replace(d.Text); !seen[key] {
			distinct, seen[key] = append(distinct, d), true
		}
	}
	return distinct
}
