package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/kzfast/kzfast/internal/command/setup"
)

// A dialog asks in plain lines, which every terminal, screen reader and pipe can take.
type dialog struct {
	in      *bufio.Reader
	out     io.Writer
	watched bool // somebody types
	// firewall learns the answer to whether there is one, and may end the dialog; nil leaves the question out.
	firewall func(bool) error
}

func newDialog(in io.Reader, out io.Writer) *dialog {
	f, ok := in.(*os.File)
	return &dialog{in: bufio.NewReader(in), out: out, watched: ok && term.IsTerminal(int(f.Fd()))}
}

const (
	askBehind = `Three questions. Enter takes the answer in brackets.

1. What is behind the gateway?
   echo                       nothing yet: echo each message, for testing
   mqtt, stomp, amqp, redis   a message broker on this machine; elsewhere: mqtt://HOST
   tcp://HOST:PORT            any TCP server
   ws://HOST:PORT/PATH        a WebSocket server
   http://HOST:PORT/          a web site
   unix:/PATH                 a web site on a Unix socket
`
	askFirewall = `
   Is that server behind a firewall, so that the gateway cannot connect to it? Then a second gateway runs next to it and dials out.
`
	askFront = `
2. What do clients connect to?
   %-26s on this machine only, for testing
   %-26s a public name, encrypted
`
	askCertificate = `
   Which TLS certificate should it use? Name a PEM file with certificate, chain and key, or two: fullchain.pem,privkey.pem
`
	askPages = `
   Which other origins (web sites) may connect? For example https://www.example.com
`
	askHosts = `
3. Which hosts does it run on? For a cluster, list their addresses (10.0.0.1 10.0.0.2), or one DNS name for all
`
)

// complete asks for all answers. One that is wrong is explained and asked for again.
func (d *dialog) complete(p *setup.Plan) error {
	if err := d.ask(askBehind, "echo", "echo", p.Behind); err != nil {
		return err
	}
	// Scripts give their answers in a fixed order, which has no place for this one.
	if d.watched && d.firewall != nil && p.Back().Connect != "" {
		if err := d.ask(askFirewall, "no", "no", p.BehindFirewall); err != nil {
			return err
		}
		if err := d.firewall(p.Firewall); err != nil {
			return err
		}
	}
	for {
		err := d.rest(p)
		var f *setup.FrontError
		if !errors.As(err, &f) {
			return err
		}
	}
}

// rest asks from the front on, and fails with a [setup.FrontError] when that has to be asked for again.
func (d *dialog) rest(p *setup.Plan) error {
	usual := p.Usual()
	scheme, _, _ := strings.Cut(usual, "://")
	err := d.ask(fmt.Sprintf(askFront, usual, scheme+"s://gw.example.com/"), usual, usual, p.Front)
	if err == nil && p.Secure() {
		standard := "obtained from Let's Encrypt, whose terms you agree to"
		if p.ForDevelopment() {
			standard = "generate one for development"
		}
		err = d.ask(askCertificate, standard, "", p.Certificate)
	}
	if err == nil && !p.Back().HTTP() {
		err = d.ask(askPages, "none", "", p.Pages)
	}
	if err == nil {
		err = d.ask(askHosts, "this one", "", p.Hosts)
	}
	return err
}

// ask puts a question until take is content with the answer. The standard answer is shown as it is
// called.
func (d *dialog) ask(question, called, standard string, take func(string) error) error {
	fmt.Fprint(d.out, question)
	for {
		fmt.Fprintf(d.out, "   [%s] ", called)
		line, end := d.in.ReadString('\n')
		if end != nil && (d.watched || !errors.Is(end, io.EOF)) {
			fmt.Fprintln(d.out)
			return errors.New("nothing was written")
		}
		answer := strings.TrimSpace(line)
		if !d.watched {
			fmt.Fprintln(d.out, answer)
		}
		answer = cmp.Or(answer, standard)
		err := take(answer)
		var f *setup.FrontError
		if err == nil || end != nil {
			return err
		}
		fmt.Fprintf(d.out, "   %v.\n", err)
		if c, ok := errors.AsType[*setup.Correction](err); ok {
			called, standard = c.Answer, c.Answer
		}
		if errors.As(err, &f) {
			return err
		}
	}
}
