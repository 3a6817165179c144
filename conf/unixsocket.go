package conf

import (
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// A backend on a Unix socket is written as in nginx, with unix:PATH in the place of the host and the port:
//
//	http://unix:/run/app.sock:/api/

var (
	// bareSocket matches what precedes the path of a socket without a scheme, in the spellings of nginx and Caddy.
	bareSocket = regexp.MustCompile(`(?i)^(?:unix:(\D)|unix/(/))`)
	// secondSocket matches the end of a path that has run into the next address of a list.
	secondSocket = regexp.MustCompile(`(?i)[,;\s]unix$`)
)

// mentionsUnix spares most addresses the regular expressions for sockets.
func mentionsUnix(address string) bool { return strings.Contains(strings.ToLower(address), "unix") }

// SocketURI puts a scheme before a socket that has none, such as unix:/run/app.sock. It returns any other address as it
// is.
func SocketURI(scheme, address string) string {
	address = strings.TrimSpace(address)
	if !mentionsUnix(address) {
		return address
	}
	return bareSocket.ReplaceAllString(address, scheme+"://"+unixsock.Prefix+"$1$2")
}

// ParseBackend is [ParseURI] for the URI of a backend, which may name a Unix socket. A relative path of a socket begins
// at dir, and a socket without a scheme has the scheme tcp.
func ParseBackend(text, dir string) (URI, error) {
	s := SocketURI("tcp", text)
	if !unixsock.InURI(s) || strings.Contains(schemeOf(s), "unix") || strings.Contains(s, "${") {
		return ParseURI(text)
	}
	name := shown(strings.TrimSpace(text))
	scheme, rest, _ := strings.Cut(s, "://")
	written, target, _ := strings.Cut(rest[len(unixsock.Prefix):], ":")
	socket, fault := socketPath(written, dir)
	kind := canonicalScheme(scheme)
	switch {
	case kind == "udp" || kind == "pipe":
		return URI{}, uriFault("U-3", "%s: a Unix socket cannot carry %s; use the scheme tcp, ssl, ws, wss, http or https", name, kind)
	case fault != "":
		return URI{}, uriFault("U-1", "%s: %s", name, fault)
	case target != "" && target[0] != '/':
		return URI{}, uriFault("U-1", "%s: a path must follow the colon after the socket, found %s; write %s://unix:/run/app.sock:/path, and %%3A for a colon in the socket's name", name, shown(target), scheme)
	}
	authority := "localhost"
	if !schemes[kind].path {
		authority += ":1" // ParseURI requires a port
	}
	u, err := parseURI(scheme+"://"+authority+target, name)
	if err != nil {
		return URI{}, err
	}
	u.Socket, u.Port = socket, schemes[kind].port
	return u, nil
}

// socketPath decodes the path of a socket and makes it canonical, or says what is wrong with it.
func socketPath(written, dir string) (socket, fault string) {
	socket, err := url.PathUnescape(written)
	switch {
	case err != nil:
		return "", "the socket's path has an invalid escape; write %25 for a percent sign"
	case socket == "" || socket == "@":
		return "", "the socket has no path; write unix:/run/app.sock"
	case secondSocket.MatchString(written):
		return "", "these are several sockets; write each on its own"
	case strings.ContainsAny(written, "?#"), strings.HasSuffix(socket, "/"):
		return "", "the socket's path runs into that of the request; separate them with a colon, as in http://unix:/run/app.sock:/"
	case !utf8.ValidString(socket) || strings.ContainsFunc(socket, unicode.IsControl):
		return "", "the socket's path has a control character or is not UTF-8; correct it"
	case unixsock.IsAbstract(socket):
	case path.IsAbs(socket):
		socket = path.Clean(socket)
	case dir != "" && !filepath.IsAbs(dir):
		return "", "the socket's path " + noWorkDir
	default:
		socket = filepath.Join(dir, socket)
	}
	if len(socket) > unixsock.MaxPath {
		return "", fmt.Sprintf("the socket's path %s has %d bytes, and this system allows %d; move the socket to a shorter path, such as /run/app.sock", shown(socket), len(socket), unixsock.MaxPath)
	}
	return socket, ""
}

// socketAuthority returns what stands for the host and the port in the text of u, which names a socket.
func (u URI) socketAuthority() string {
	var b strings.Builder
	b.WriteString(unixsock.Prefix)
	for i, r := range u.Socket {
		if r > unicode.MaxASCII || unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("/.-_~+", r) || r == '@' && i == 0 {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "%%%02X", r)
		}
	}
	if u.Path != "" {
		b.WriteByte(':')
	}
	return b.String()
}

// URL returns the URL that requests to u have. That of a Unix socket has the host localhost.
func (u URI) URL() (*url.URL, error) {
	u.Socket = ""
	return url.Parse(u.String())
}

// SocketOf returns the path of the Unix socket that carries a connect URI of the service, or "".
func (s *Service) SocketOf(connect URI) string { return s.Carrier(connect).URI.Socket }

// parseConnect parses the text of a <connect> in a service of the type t.
func (l *loader) parseConnect(text string, t *serviceType) (URI, error) {
	if name, _, ok := cutPool(text); ok && l.pools[name] != nil && len(l.pools[name].Service.Connects) > 0 {
		return connectAt(l.pools[name].Service.Connects[0], text, t) // the addresses of a pool are of one kind
	}
	if t.name == "http.proxy" {
		text = SocketURI("http", text)
	}
	return ParseBackend(text, l.cfg.Dir)
}

// checkUnixSockets warns of the sockets of s that cannot be connected now. Their servers may start later.
func checkUnixSockets(rep *report, s *Service) {
	seen := make(map[string]bool)
	for _, u := range s.Connects {
		socket := s.SocketOf(u)
		if socket == "" || seen[socket] || s.Site != nil || s.UsesPool() && s != s.Pool.Prober() {
			continue
		}
		seen[socket] = true
		if fault := unixsock.Inspect(socket); fault != nil {
			rep.warnf(s.Pos, "KZ-22", "service %q: backend %s%s: %v; %s", shown(s.Name), unixsock.Prefix, socket, fault, fault.Remedy)
		}
	}
}
