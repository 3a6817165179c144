package conf

import "testing"

func TestOptionsStandInPropertiesOrAcceptOptions(t *testing.T) {
	const options = "<kz:response.timeout>7 s</kz:response.timeout><kz:client.connections>3</kz:client.connections>"
	for _, block := range []string{"properties", "accept-options"} {
		cfg, found := parseIn(t.TempDir(), "member.xml", serviceWith("site", map[string]string{block: options}), "")
		if len(found) > 0 {
			t.Fatalf("%s: %v", block, found)
		}
		if s := cfg.Services[0]; s.HTTPProxy.ResponseTimeout.Seconds() != 7 || s.AcceptOptions.Clients.Connections != 3 {
			t.Errorf("%s: response timeout %v, %d connections", block, s.HTTPProxy.ResponseTimeout, s.AcceptOptions.Clients.Connections)
		}
	}
}

func TestOptionOfBothSidesIsNotRelocated(t *testing.T) {
	body := serviceWith("site", map[string]string{"properties": "<kz:proxy.protocol>enabled</kz:proxy.protocol>"})
	if _, found := parseIn(t.TempDir(), "member.xml", body, ""); !found.Failed() {
		t.Errorf("accepted with %v", found)
	}
}
