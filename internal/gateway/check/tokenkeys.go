package check

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"unicode/utf8"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// maxKeyFileBytes is the limit that a key set from a URL has too.
const maxKeyFileBytes = 1 << 20

// ReadKeyFile returns the bytes of the file of a jwt module.
func ReadKeyFile(f *conf.KeyFile) ([]byte, error) {
	data, err := fileutil.ReadRegularText(f.Path, maxKeyFileBytes+1)
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		err = p.Err
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w; create the file, or correct its path", f.Path, err)
	case len(data) > maxKeyFileBytes:
		return nil, fmt.Errorf("%s: it is larger than 1 MiB; name a file that has only keys", f.Path)
	}
	return data, nil
}

// ParseKeyFile returns the keys in the bytes of f. Only the configuration makes a file a secret: no content does.
func ParseKeyFile(f *conf.KeyFile, data []byte) (*auth.FileKeys, error) {
	text, err := fileutil.Text(data)
	isUTF16 := bytes.IndexByte(data, 0) >= 0
	switch {
	case f.IsSecret && (err != nil || !isUTF16 && !utf8.Valid(data)): // A guessed code page could give another secret.
		return nil, fmt.Errorf("%s: it is not UTF-8 text; save it as such, or put a binary key into a JWKS and name that in <key-file>", f.Path)
	case f.IsSecret:
		return auth.ReadSecrets(f.Path, text)
	case bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")):
		return auth.ReadKeySet(f.Path, text)
	}
	keys, err := certs.PublicKeys(f.Path, data)
	if err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s: it has neither a JWKS nor a public key or certificate in PEM; correct it, or name a shared secret in <secret-file>", f.Path)
	}
	return auth.NewPublicKeys(f.Path, keys)
}

// checkKeyFiles reports the files of the jwt modules in use that a gateway could not read, and the keys that it would skip.
func checkKeyFiles(cfg *conf.Config) (found conf.Diagnostics) {
	seen := make(map[*conf.Realm]bool)
	for _, s := range cfg.Services {
		if !s.Protected || s.Tolerated != "" || seen[s.Realm] {
			continue
		}
		seen[s.Realm] = true
		for _, m := range s.Realm.Modules {
			if m.KeyFile != nil {
				found = append(found, checkKeyFile(m.KeyFile)...)
			}
		}
	}
	return found
}

func checkKeyFile(f *conf.KeyFile) conf.Diagnostics {
	var keys *auth.FileKeys
	data, err := ReadKeyFile(f)
	if err == nil {
		keys, err = ParseKeyFile(f, data)
	}
	switch {
	case err != nil:
		return conf.Diagnostics{{Pos: f.Pos, Rule: "T-4", Severity: conf.Error, Text: err.Error()}}
	case keys.Skipped() != "":
		return conf.Diagnostics{{Pos: f.Pos, Rule: "T-4", Severity: conf.Warning, Text: fmt.Sprintf(
			"%s: some keys are not used: %s; replace or remove them", f.Path, keys.Skipped())}}
	}
	return nil
}
