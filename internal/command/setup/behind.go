package setup

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// A backEnd describes what serves the clients of one route: a server, a directory, or the echo service.
type backEnd struct {
	Name    string // Name is the name of the service.
	Type    string
	Connect string   // Connect is the backend's URI, or "" if the gateway serves clients itself.
	Others  []string // Others are the URIs of further servers of the same kind.
	Pool    *pool    // Pool is nil unless another route has the same servers.
	Path    string   // Path is the default path for clients.

	Route     string // Route is the path prefix that leads to this backend, or "" for all other paths.
	Suffix    string // Suffix makes the names of its services unique.
	Directory string // Directory is the absolute path of the files to serve, or "".
	IsLogin   bool   // The backend serves the login pages of the authentication server.
}

// HTTP reports whether the service takes plain HTTP requests.
func (b backEnd) HTTP() bool {
	return b.Type == "http.proxy" || b.Type == "directory" || b.Type == "http.redirect"
}

// WebSocket reports whether the backend is a WebSocket server (ws or wss).
func (b backEnd) WebSocket() bool { return strings.HasPrefix(b.Connect, "ws") }

// TakesRequests reports whether the server gets the paths and headers of clients.
func (b backEnd) TakesRequests() bool { return b.Type == "http.proxy" || b.WebSocket() }

// GRPC reports whether the server speaks gRPC.
func (b backEnd) GRPC() bool { return strings.HasPrefix(b.Connect, "grpc") }

// Stream reports whether the backend is a raw TCP server.
func (b backEnd) Stream() bool { return strings.HasPrefix(b.Connect, "tcp") }

// Secure reports whether the server speaks TLS.
func (b backEnd) Secure() bool {
	return slices.ContainsFunc(b.Connects(), func(c string) bool {
		return strings.HasPrefix(c, "wss:") || strings.HasPrefix(c, "https:") || strings.HasPrefix(c, "grpcs:")
	})
}

// Recipe returns the manual page for the clients of a message broker, or "" if there is none.
func (b backEnd) Recipe() string {
	return map[string]string{"mqtt": "recipes/mqtt.md", "stomp": "recipes/rabbitmq.md", "amqp": "recipes/rabbitmq.md", "redis": "recipes/redis.md"}[b.Name]
}

// brokers maps the protocol of each known message broker to its default port.
var brokers = map[string]string{"mqtt": "1883", "stomp": "61613", "amqp": "5672", "redis": "6379"}

// parseBackEnd parses the user's description of a backend: "echo", the name of a broker protocol such as mqtt, or a
// URI. A URI without a path gets the path of the route.
func parseBackEnd(answer, route string) (b backEnd, err error) {
	if word := strings.ToLower(answer); word == "echo" {
		return backEnd{Name: "echo", Type: "echo", Path: "/echo"}, nil
	} else if brokers[word] != "" {
		answer = word + "://127.0.0.1"
	}
	if uri := conf.SocketURI("http", answer); unixsock.InURI(uri) {
		return parseSocketBackEnd(uri, route)
	}
	if err := conf.Unsupported(answer); err != nil {
		return b, err
	}
	if !strings.Contains(answer, "://") {
		if host, port, err := net.SplitHostPort(answer); err == nil && host != "" && port != "" {
			return b, correct(protocolAt(port)+"://"+answer, "%s has no scheme: tcp, ws or http", answer)
		}
	}
	u, err := url.Parse(answer)
	if err != nil || u.Host == "" || u.Hostname() == "" || u.User != nil || u.Fragment != "" {
		return b, fmt.Errorf("%q is none of these: echo, mqtt, stomp, amqp, redis, or an address such as tcp://127.0.0.1:7000", answer)
	}
	if u.RawQuery != "" && u.Scheme != "ws" && u.Scheme != "wss" {
		return b, correct(strings.TrimSuffix(answer, "?"+u.RawQuery), "omit the query: only a WebSocket backend can have a fixed one")
	}
	broker := brokers[u.Scheme]
	if broker == "" && u.Scheme != "tcp" && !strings.HasPrefix(u.Scheme, "grpc") && u.Path == "" {
		u.Path = route
	}
	switch scheme := u.Scheme; {
	case broker != "" || scheme == "tcp":
		if u.Path != "" && u.Path != "/" {
			return b, correct(u.Scheme+"://"+u.Host, "%s: omit %s: a TCP backend has no path", answer, u.Path)
		}
		port := cmp.Or(u.Port(), broker)
		if port == "" {
			return b, fmt.Errorf("%s: add the port, as in tcp://%s:7000", answer, u.Host)
		}
		b = backEnd{Name: scheme, Type: "proxy", Connect: "tcp://" + net.JoinHostPort(u.Hostname(), port), Path: "/" + scheme}
		if broker == "" {
			b.Name, b.Path = "server", "/"
		}
	case scheme == "ws" || scheme == "wss":
		b = backEnd{Name: "server", Type: "proxy", Connect: withPath(u), Path: "/"}
	case scheme == "http" || scheme == "https":
		if route == "" && !strings.HasSuffix(withPath(u), "/") {
			return b, correct(answer+"/", "%s: end it with a /, since everything below the path is proxied", answer)
		}
		b = backEnd{Name: "site", Type: "http.proxy", Connect: withPath(u), Path: "/"}
	case scheme == "grpc" || scheme == "grpcs":
		if u.Path != "" && u.Path != "/" {
			return b, correct(strings.TrimSuffix(answer, u.Path)+"/", "%s: omit the path: a gRPC backend gets that of each call unchanged", answer)
		}
		b = backEnd{Name: "grpc", Type: "http.proxy", Connect: withPath(u), Path: "/"}
	default:
		return b, fmt.Errorf("%s: %s is not supported for backends; use mqtt, stomp, amqp, redis, tcp, ws, wss, grpc, grpcs, http or https", answer, scheme)
	}
	_, err = conf.ParseURI(b.Connect)
	return b, err
}

// protocolAt guesses a server's protocol from its port number.
func protocolAt(port string) string {
	for name, usual := range brokers {
		if port == usual {
			return name
		}
	}
	switch port {
	case "80", "3000", "8080":
		return "http"
	case "443", "8443":
		return "https"
	case "50051":
		return "grpc"
	}
	return "tcp"
}

// behindAt reports whether any backend listens at host and port. All loopback names count as the same host.
func (p *Plan) behindAt(host, port string) bool {
	for _, b := range p.routes {
		for _, connect := range b.Connects() {
			u, err := conf.ParseURI(connect)
			if err == nil && strconv.Itoa(u.Port) == port && (u.Host == host || isLocal(u.Host) && isLocal(host)) {
				return true
			}
		}
	}
	return false
}

func withPath(u *url.URL) string {
	u.Path = cmp.Or(u.Path, "/")
	return u.String()
}
