package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/kzfast/kzfast/internal/command/setup"
)

// What the service of our packages runs, and where it may write.
const (
	serviceFile    = "/etc/kzfast/member.xml"
	serviceStorage = "/var/lib/kzfast/acme"
)

// nextCommands says what to do with a configuration that has been written, and the files beside it.
func nextCommands(file string, beside []string, p *setup.Plan) string {
	var b strings.Builder
	say := func(what string, commands ...string) {
		fmt.Fprintf(&b, "\n%s:\n\n  %s\n", what, strings.Join(commands, "\n  "))
	}
	start := func(file string) (commands []string) {
		for _, m := range p.Members {
			commands = append(commands, fmt.Sprintf("kzfast -config %s -D member=%s", quoted(file), quoted(m)))
		}
		return commands
	}
	changed, reload := "Reload after editing the file", "kzfast reload"
	gateway, members := "gateway", "members"
	if p.Firewall {
		gateway, members = "outer gateway", "outer members"
		reload = "kzfast reload --config FILE"
		beside = append([]string{setup.ReverseKeyFile}, beside...)
		b.WriteString(deploymentNotes(file, beside, p))
	}
	switch {
	case p.Discovery() != "":
		say("Copy the files to all hosts of "+p.Discovery()+", and start a member on each", "kzfast -config "+quoted(filepath.Base(file)))
		changed = "Reload after editing the file, one host at a time"
	case len(p.Members) == 0 && file == serviceFile:
		reload = "sudo systemctl reload kzfast"
		say("Apply it to the systemd service", "sudo systemctl reload-or-restart kzfast")
	case len(p.Members) == 0:
		say("Start the "+gateway, "kzfast -config "+quoted(file))
	case p.OnOneMachine():
		say("Start the "+members+", each in its own terminal", start(file)...)
		reload = "kzfast reload --config " + quoted(file) + " --member all"
	default:
		hosts, list := "", quoted(file)
		for _, m := range p.Members {
			hosts += " " + quoted(m)
		}
		for _, name := range beside {
			list += " " + quoted(filepath.Join(filepath.Dir(file), name))
		}
		say("Copy the files to all hosts", fmt.Sprintf("for host in%s; do scp %s $host: ; done", hosts, list))
		say("Start the "+members+", each on its host", start(filepath.Base(file))...)
		changed = "Reload after editing the file, one host at a time"
	}
	if p.Floating {
		b.WriteString("\nHave keepalived track /serving on the probe port, with nopreempt: see recipes/keepalived.md in the manual.\n")
	}
	if p.Privileged() && file != serviceFile {
		b.WriteString("\nPorts below 1024 need root or CAP_NET_BIND_SERVICE, which the systemd unit grants.\n")
	}
	switch {
	case p.Firewall && p.Named():
		say("Start the inner gateway, behind the firewall", "kzfast -config "+setup.InnerFile)
	case p.Firewall:
		say("Start the inner gateway, in its own terminal", "kzfast -config "+quoted(filepath.Join(filepath.Dir(file), setup.InnerFile)))
	}
	say("Connect, from another terminal", connectCommand(filepath.Dir(file), p))
	say(changed, reload)
	return b.String()
}

// connectCommand is a command that tries the gateway of a plan whose certificates are in dir.
func connectCommand(dir string, p *setup.Plan) string {
	p = p.Services()[0]
	command := "kzfast client "
	if p.Back().HTTP() {
		command = "curl "
	}
	if p.ForDevelopment() {
		command += "--cacert " + quoted(filepath.Join(dir, p.AuthorityFile())) + " "
	}
	return command + quoted(p.SampleAddress())
}
