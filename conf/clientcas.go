package conf

import "slices"

const clientCAOption = "kz:client.ca-file"

var verifyingClients = scope{name: "TLS accepts with `ssl.verify-client`", includes: func(s *Service) bool { return slices.ContainsFunc(s.Accepts, s.asks) }}

var clientCARow = row(clientCAOption, Path, "", "File of the only CAs whose client certificates the service accepts, relative to the configuration directory. Services on one port may have different ones").
	unset("the truststore").on(verifyingClients)

// resolveClientCAs locates and reads the file of kz:client.ca-file. Package certs decodes it.
func (l *loader) resolveClientCAs(n *node, s *Service) {
	file := &s.AcceptOptions.TLS.ClientCAFile
	if l.locate(file); *file == "" || s.Tolerated != "" || !verifyingClients.includes(s) {
		return
	}
	s.clientCAsAt = l.acceptSettings(n).pos(clientCAOption)
	if _, err := l.cfg.host.readStore(*file); err != nil {
		l.errorf(s.clientCAsAt, "T-2", "%s: <%s> %s cannot be read: %v; create it or correct the path", l.service(n), clientCAOption, *file, err)
	}
}

// ClientCAFile returns the file of the CAs that the client certificates at an accept of s must come from. It is "" for
// the truststore, which also verifies the inner gateways of a tunnel endpoint. asks is false if the accept requests no
// certificates.
func (s *Service) ClientCAFile(a *Accept) (file string, asks bool) {
	if asks = s.asks(a); asks && !a.Asks {
		file = s.AcceptOptions.TLS.ClientCAFile
	}
	return file, asks
}

// ClientCAs returns each file of kz:client.ca-file that is in use, with the position of the first option that names it.
func (c *Config) ClientCAs() (stores []*Store) {
	seen := map[string]bool{"": true}
	for s, a := range c.Accepts {
		if file, _ := s.ClientCAFile(a); !seen[file] && s.Tolerated == "" {
			seen[file], stores = true, append(stores, &Store{File: file, Present: true, Pos: s.clientCAsAt})
		}
	}
	return stores
}

// VerifiesClientsByTrustStore reports whether an accept requests certificates without having CAs of its own.
func (c *Config) VerifiesClientsByTrustStore() bool {
	for s, a := range c.Accepts {
		if file, asks := s.ClientCAFile(a); asks && file == "" && s.Tolerated == "" {
			return true
		}
	}
	return false
}
