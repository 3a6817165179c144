package http1

import "testing"

func TestHeadLogsInConnection(t *testing.T) {
	for lines, want := range map[string]bool{
		"":                                    false,
		"Authorization: Negotiate YII\r\n":    true,
		"authorization:ntlm\tTlRM\r\n":        true,
		"PROXY-AUTHORIZATION: Kerberos\r\n":   true,
		"Authorization: Basic TlRMTQ==\r\n":   false,
		"Authorization: NTLMish x\r\n":        false,
		"Authorization-Info: NTLM x\r\n":      false,
		"Accept: Authorization: NTLM x\r\n":   false,
		"\r\nAuthorization: NTLM in body\r\n": false,

		"Authorization: Basic am9l\r\nAuthorization: NTLM x\r\n": true,
	} {
		head := []byte("POST / HTTP/1.1\r\nHost: h\r\n" + lines + "\r\n")
		var r Request
		if _, err := r.Parse(head, Limits{}); err != nil {
			t.Fatalf("%q: %v", lines, err)
		}
		if got, parsed := HeadHasConnectionAuth(head), r.HasConnectionAuth("Authorization", "Proxy-Authorization"); got != want || parsed != want {
			t.Errorf("%q: got %v, and %v after parsing; want %v", lines, got, parsed, want)
		}
	}
}
