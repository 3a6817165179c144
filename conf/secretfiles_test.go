package conf

import "testing"

// An option that names a file has to be classified here. A secret one also needs a file in the test of package check.
func TestEveryPathOptionIsSecretOrPublic(t *testing.T) {
	isSecret := map[string]bool{
		"file": true, "filename": true, "password-file": true, "kz:file": true, "kz:key-file": true, "kz:storage": true,
		"kz:ca-file": true, "kz:account-key-file": true, "kz:dns-command": true, "kz:affinity.key-file": true,
		"kz:reverse.key": true, "kz:connect.cookie.key-file": true, "kz:admin.token-file": true, "kz:client.ca-file": true,
		"key-file": true, "secret-file": true,

		"kz:body.file": false, "kz:bridge.directory": false, "kz:access.log": false, "kz:admin.socket": false,
	}
	for _, e := range Registry() {
		if _, isClassified := isSecret[e.Name]; e.Type == Path && !isClassified {
			t.Errorf("<%s> in %s names a file; if that is secret, add it to Config.SecretFiles", e.Name, e.Parent)
		}
	}
}
