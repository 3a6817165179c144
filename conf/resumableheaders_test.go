package conf

import (
	"strings"
	"testing"
)

func TestResumableClientsAreDescribedOnlyAsInRelease130(t *testing.T) {
	const tunnel = "kz:reverse=ws://outer:8000/tunnel"
	for _, tt := range []struct {
		version            Kind
		properties, accept string
		want               bool
	}{
		{KaazingFile, "kz:client.grace=30", "", true},
		{KaazingFile, "", "", false},
		{KaazingFile, "kz:client.grace=30 use-forwarded=ignore", "", false},
		{KaazingFile, "kz:client.grace=30 kz:handover=resume kz:handover.websockets=shared", "", false},
		{KaazingFile, "kz:client.grace=30", tunnel, false},
		{KzfastFile, "kz:client.grace=30", "", false},
	} {
		options := blockWith("properties", strings.Fields(tt.properties)...) + blockWith("accept-options", strings.Fields(tt.accept)...)
		s := parseWith(t, tt.version, serviceOf("http.proxy", "http://a/", "http://b/", options)).Services[0]
		if got := s.HTTPProxy.DescribesResumableClients(); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
