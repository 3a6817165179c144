package conf

import "regexp"

// unixSocket has the spellings of nginx, Caddy and HTTP libraries, but not a host called unix with a port.
var unixSocket = regexp.MustCompile(`(?i)^((\w+://)?unix:\D|unix//|(\w+\+unix|unix\+\w+):)`)

// Unsupported returns an error with a remedy for an address that other proxies take and kzfast does not, and else nil.
func Unsupported(address string) error {
	switch {
	case mentionsUnix(address) && unixSocket.MatchString(address):
		return uriFault("U-3", "%s: only a backend can be on a Unix socket, written as in http://unix:/run/app.sock:/ or tcp://unix:/run/app.sock", shown(address))
	case hasAsteriskInHost(address) && !hasWildcardHost(address):
		return uriFault("U-1", "%s: an asterisk can only be the first label of a host name, as in *.example.com; an accept at 0.0.0.0 takes any host", shown(address))
	}
	return nil
}
