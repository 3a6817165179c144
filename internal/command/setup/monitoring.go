package setup

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// monitoring holds the options by which operators watch a gateway. Empty ones are not written.
type monitoring struct {
	probeHost, probePort       string
	accessLog, accessLogFormat string
}

// SetProbeListen sets the address of /health, /ready and /metrics, as PORT, :PORT or HOST:PORT. The answer may be
// empty. It must be called after Hosts.
func (p *Plan) SetProbeListen(answer string) error {
	if answer == "" && p.Floating {
		answer = "127.0.0.1:9001" // keepalived needs a port to probe.
	}
	if answer == "" || strings.EqualFold(answer, "off") {
		return nil
	}
	host, port, err := net.SplitHostPort(answer)
	if err != nil {
		host, port = "", answer
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || strings.ContainsAny(host, "/?#@<>&${}\"'\\ \t\r\n") {
		return fmt.Errorf("%q is not a listen address; write :9001 for all addresses, or 127.0.0.1:9001", answer)
	}
	port = strconv.FormatUint(number, 10)
	if user := p.userOfPort(port); user != "" {
		return fmt.Errorf("port %s is taken by %s; probes and metrics need a port of their own", port, user)
	}
	p.monitoring.probeHost, p.monitoring.probePort = host, port
	return nil
}

// userOfPort names the part of the plan that listens on a port of the gateway's host, or returns "".
func (p *Plan) userOfPort(port string) string {
	switch {
	case slices.ContainsFunc(p.fronts, func(f front) bool { return f.Port == port }):
		return "--front"
	case port == usualPort(false) && len(p.Redirects()) > 0:
		return "the redirect to TLS"
	case port == clusterPort && p.Clustered():
		return "the cluster"
	case !p.Firewall && p.behindAt("localhost", port):
		return "a backend"
	}
	return ""
}

// ProbeListen returns the value of kz:probe.listen, or "" for none.
func (p *Plan) ProbeListen() string {
	switch m := p.monitoring; {
	case m.probeHost != "":
		return net.JoinHostPort(m.probeHost, m.probePort)
	case m.probePort != "" && p.OnOneMachine():
		return "${member}:" + m.probePort
	default:
		return m.probePort
	}
}

// SetAccessLog sets the access log to stdout or a file, or leaves it off. It must be called after Files.
func (p *Plan) SetAccessLog(answer string) error {
	switch strings.ToLower(answer) {
	case "", "off", "false", "no", "0":
		return nil
	case "stdout", "-", "/dev/stdout":
		p.monitoring.accessLog = "stdout"
		return nil
	case "on", "true", "yes", "1", "stderr", "json", "text":
		return fmt.Errorf("%q does not say where the log goes; write stdout, or a file such as ./access.log", answer)
	}
	if info, err := os.Stat(answer); err == nil && info.IsDir() {
		return fmt.Errorf("%s is a directory; name a file in it, or write stdout", answer)
	}
	if p.serves(answer) {
		return fmt.Errorf("clients could download %s; keep it outside of %s", answer, p.back.Directory)
	}
	p.monitoring.accessLog = conf.PathFor(answer)
	return nil
}

// SetAccessLogFormat sets the format to text or json, or "" for the default. It has no effect without an access log.
func (p *Plan) SetAccessLogFormat(answer string) error {
	format := strings.ToLower(answer)
	if format != "" && format != "text" && format != "json" {
		return fmt.Errorf("%q is not a format; use text or json", answer)
	}
	p.monitoring.accessLogFormat = format
	return nil
}

// AccessLog returns the value of kz:access.log, or "" for none.
func (p *Plan) AccessLog() string { return p.monitoring.accessLog }

// AccessLogFormat returns the value of kz:access.log.format, or "" for the default.
func (p *Plan) AccessLogFormat() string { return p.monitoring.accessLogFormat }
