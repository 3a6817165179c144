package check

import (
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// StoreFiles names the files of a store. Serving: certificates for clients
// are needed, and a file without a key is an error.
func StoreFiles(st *conf.Store, serving bool) (files []certs.Options) {
	if st == nil {
		return nil
	}
	if st.File != "" {
		files = append(files, certs.Options{
			File: st.File, Type: st.Type, PasswordFile: st.PasswordFile, Serving: serving, At: st.Pos.String(),
		})
	}
	for _, p := range st.Pairs {
		files = append(files, certs.Options{File: p.File, Key: p.KeyFile, Serving: serving, At: p.Pos.String()})
	}
	return files
}

// Joined makes one store of files, of which there is at least one.
func Joined(files []certs.Options) certs.Options {
	o := files[0]
	o.More = files[1:]
	return o
}

// Misnamed says that the <type> of a store is not that of its content, which counts; "" when it
// is right.
func Misnamed(st *conf.Store, s *certs.Store) string {
	if st == nil || st.File == "" || st.Type == "" || st.Type == s.Type() {
		return ""
	}
	return fmt.Sprintf("store %s is declared as %s but is read as %s, its actual format; correct <type> or omit it", st.File, st.Type, s.Type())
}

// TLSAccepts lists the accepts that need a certificate.
func TLSAccepts(cfg *conf.Config) (list []*conf.Accept) {
	for s, a := range cfg.Accepts {
		if a.TLS && s.Tolerated == "" {
			list = append(list, a)
		}
	}
	return list
}

// Uncovered reports the accepts for whose host there is no certificate.
func Uncovered(accepts []*conf.Accept, keys *certs.Store) (found conf.Diagnostics) {
	for _, a := range accepts {
		if !keys.Covers(a.URI.Host) && !Unnamed(a.URI) {
			found = append(found, conf.Diagnostic{Pos: a.Pos, Rule: "T-6", Severity: conf.Error, Text: fmt.Sprintf(
				"accept %s: there is no certificate for %s; add one, or accept a host that has one: 'kzfast certs' lists them", a.URI, a.URI.Host)})
		}
	}
	return found
}

// invalid reports the accepts for whose host there is no other certificate than one that clients refuse: it, or one of its
// chain, has expired or is not valid yet.
// A gateway starts all the same, and says so.
func invalid(accepts []*conf.Accept, keys *certs.Store) (found conf.Diagnostics) {
	for _, a := range accepts {
		if err := keys.Fault(a.URI.Host); err != nil && keys.Covers(a.URI.Host) {
			found = append(found, conf.Diagnostic{Pos: a.Pos, Rule: "T-6", Severity: conf.Error, Text: fmt.Sprintf("accept %s: %v; renew it, with its chain", a.URI, err)})
		}
	}
	return found
}

// checkStores reports the stores in use that a gateway of cfg could not read, or takes for what
// they are not declared to be, parts of them that are not used, accepts without a certificate, and certificates that are
// not valid.
func checkStores(cfg *conf.Config) (found conf.Diagnostics) {
	try := func(one conf.Store, serving bool) {
		o := Joined(StoreFiles(&one, serving))
		o.At = ""
		s, err := certs.Open(o)
		if err != nil {
			found = append(found, conf.Diagnostic{Pos: one.Pos, Rule: "T-4", Severity: conf.Error, Text: err.Error()})
			return
		}
		defer s.Close()
		texts := s.Unused()
		if text := Misnamed(&one, s); text != "" {
			texts = append(texts, text)
		}
		for _, text := range texts {
			found = append(found, conf.Diagnostic{Pos: one.Pos, Rule: "T-4", Severity: conf.Warning, Text: text})
		}
	}
	accepts := TLSAccepts(cfg)
	if st := cfg.KeyStore; st != nil && (len(accepts) > 0 || cfg.Gateway.Operators.TLS) {
		keys, err := certs.Open(Joined(StoreFiles(st, true)))
		if err == nil {
			defer keys.Close() // while it is open, its files are not decrypted again
		}
		for _, p := range st.Pairs {
			try(conf.Store{Pairs: []conf.Pair{p}, Pos: p.Pos}, true)
		}
		if st.File != "" {
			alone := *st
			alone.Pairs = nil
			try(alone, true)
		}
		if err == nil {
			if cfg.ACME == nil { // else see obtaining
				found = append(found, Uncovered(accepts, keys)...)
			}
			found = append(found, invalid(accepts, keys)...)
		}
	}
	if st := cfg.KeyStore; st != nil && len(accepts) == 0 && !cfg.Gateway.Operators.TLS && cfg.ConnectsByTLS() {
		try(*st, false)
	}
	if cfg.TrustStore != nil && trusts(cfg) {
		try(*cfg.TrustStore, false)
	}
	for _, st := range cfg.ClientCAs() {
		try(*st, false)
	}
	_, faults := Obtaining(cfg)
	return append(found, faults...)
}

// trusts reports whether cfg has clients or back ends whose certificates are checked against the truststore.
func trusts(cfg *conf.Config) bool {
	return cfg.ConnectsByTLS() || cfg.VerifiesClientsByTrustStore() ||
		slices.ContainsFunc(cfg.Services, func(s *conf.Service) bool { return s.LoginTLS() || s.VerifiesBackEnds() })
}
