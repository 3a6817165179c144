package setup

import (
	"errors"
	"os"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// standIn is a placeholder host and port. It replaces the Unix socket in a backend's URI, so that the URI can be parsed
// like any other.
const standIn = "socket.invalid:1"

// workDir returns the working directory, or "." if it has been removed. Package conf then refuses a relative socket, and
// takes any other URI.
func workDir() string {
	if dir, err := os.Getwd(); err == nil {
		return dir
	}
	return "."
}

// parseSocketBackEnd is parseBackEnd for a URI that names a Unix socket. It makes the socket's path absolute.
func parseSocketBackEnd(uri, route string) (backEnd, error) {
	scheme, rest, _ := strings.Cut(uri, "://")
	if brokers[strings.ToLower(scheme)] != "" {
		uri = "tcp://" + rest
	}
	u, err := conf.ParseBackend(uri, workDir())
	if err != nil {
		return backEnd{}, err
	}
	_, target, _ := strings.Cut(rest[len(unixsock.Prefix):], ":")
	b, err := parseBackEnd(scheme+"://"+standIn+target, route)

	socket := strings.TrimPrefix(conf.URI{Socket: u.Socket}.String(), "://")
	restore := strings.NewReplacer(standIn+"/", socket+":/", standIn, socket).Replace
	if c, ok := errors.AsType[*Correction](err); ok {
		return b, correct(restore(c.Answer), "%s", restore(c.Fault.Error()))
	}
	if err != nil {
		return b, errors.New(restore(err.Error()))
	}
	b.Connect = restore(b.Connect)
	return b, nil
}
