package websocket

import "testing"

func TestChoose(t *testing.T) {
	for _, tt := range []struct {
		name, offered string
		options       Subprotocols
		want          string
		refused       bool
	}{
		{"nothing offered", "", Subprotocols{Pass: true}, "", false},
		{"the client's first", "v12.stomp, v11.stomp", Subprotocols{Pass: true}, "v12.stomp", false},
		{"empty items", " ,\t, mqtt", Subprotocols{Pass: true}, "mqtt", false},
		{"the handshake's is ours", "x-kaazing-handshake, mqtt", Subprotocols{Pass: true}, "mqtt", false},
		{"the client's first of some", "chat, mqttv3.1, mqtt", Subprotocols{Pass: true, Passed: []string{"mqtt", "mqttv3.1"}}, "mqttv3.1", false},
		{"none of some", "chat", Subprotocols{Pass: true, Passed: []string{"mqtt"}}, "", false},
		{"a service without", "chat", Subprotocols{}, "", false},
		{"the service's order", "b, a", Subprotocols{Own: []string{"a", "b"}}, "a", false},
		{"none of the service's", "chat", Subprotocols{Own: []string{"a"}}, "", true},
		{"the service admits others", "chat", Subprotocols{Own: []string{"a", ""}}, "", false},
		{"the service's before the client's", "chat, a", Subprotocols{Own: []string{"a", ""}, Pass: true}, "a", false},
		{"the client's beside the service's", "chat", Subprotocols{Own: []string{"a", ""}, Pass: true}, "chat", false},
	} {
		got, ok := tt.options.Choose([]byte(tt.offered))
		if got != tt.want || ok == tt.refused {
			t.Errorf("%s: %q, admitted %v; want %q", tt.name, got, ok, tt.want)
		}
	}
}
