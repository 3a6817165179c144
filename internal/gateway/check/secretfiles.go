package check

import (
	"bytes"
	"fmt"
	"os"

	"github.com/kzfast/kzfast/conf"
)

// secretFiles warns of files with passwords or keys that every user of this host may read or
// change. Their group may: packages install them so. A key of the cluster that others may read is
// refused when it is read.
func secretFiles(cfg *conf.Config) (found conf.Diagnostics) {
	seen := make(map[string]bool)
	look := func(at conf.Pos, path, has string) {
		info, err := os.Stat(path)
		if err != nil || seen[path] || !anybodyMay(info) {
			return
		}
		seen[path] = true
		found = append(found, conf.Diagnostic{Pos: at, Rule: "KZ-12", Severity: conf.Warning, Text: fmt.Sprintf(
			"%s contains %s, and every user on this host can read or change it (mode %04o); run: chmod 600 %[1]s", path, has, info.Mode().Perm())})
	}
	for _, at := range cfg.Secrets {
		look(at, at.File, "a password")
	}
	for _, r := range cfg.Realms {
		for _, m := range r.Modules {
			if m.Users != nil {
				look(m.Pos, m.File, "passwords")
			}
			if f := m.KeyFile; f != nil && f.IsSecret {
				look(f.Pos, f.Path, "the secret of tokens")
			}
		}
	}
	for _, st := range []*conf.Store{cfg.KeyStore, cfg.TrustStore} {
		if st != nil {
			look(st.Pos, st.PasswordFile, "a password")
		}
	}
	if st := cfg.KeyStore; st != nil {
		for _, p := range append(st.Pairs, conf.Pair{File: st.File, Pos: st.Pos}) {
			for _, path := range []string{p.File, p.KeyFile} {
				if text, err := os.ReadFile(path); err == nil && bytes.Contains(text, []byte("PRIVATE KEY-----")) {
					look(p.Pos, path, "a private key")
				}
			}
		}
	}
	return found
}
