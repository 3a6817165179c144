package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// Grace sets kz:client.grace. An empty answer, "off" and zero leave it unset.
func (p *Plan) Grace(answer string) error {
	answer = strings.TrimSpace(answer)
	if answer == "" || strings.EqualFold(answer, "off") {
		return nil
	}
	grace, ok := conf.ParseInterval(answer)
	switch {
	case !ok:
		return fmt.Errorf("%q is not a duration; write one such as 30s or 2m", answer)
	case grace == 0:
		return nil
	case p.hasOnlyGRPC():
		return errors.New("gRPC calls cannot be resumed; omit the grace period, and let the clients retry")
	case !slices.ContainsFunc(p.Services(), (*Plan).canResume):
		return errors.New("resumption needs a backend; name one with --behind")
	}
	p.grace = answer
	return nil
}

func (p *Plan) canResume() bool {
	return p.Type() == "proxy" || p.Type() == "http.proxy" && !p.back.GRPC() && !p.back.IsLogin
}

// ClientGrace returns the value of kz:client.grace, or "" for none.
func (p *Plan) ClientGrace() string {
	if !p.canResume() {
		return ""
	}
	return p.grace
}

// SetCredentials sets kz:client.credentials. It ignores an empty value, and must be called after Grace.
func (p *Plan) SetCredentials(value string) error {
	if value != "" && p.grace == "" {
		return errors.New("only a client that resumes has to repeat credentials; add --grace")
	}
	return setOption(&p.credentials, "kz:client.credentials", value)
}

// Credentials returns the value of kz:client.credentials, or "" for the default.
func (p *Plan) Credentials() string { return p.credentials }
