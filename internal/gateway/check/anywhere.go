package check

import "github.com/kzfast/kzfast/conf"

// LoadAnywhere is like [Load], but ignores problems that concern only this host, since the file may be meant for
// another.
func LoadAnywhere(file string, o conf.Options) (*conf.Config, error) {
	cfg, faults, _ := validate(file, o)
	if faults.Failed() {
		return nil, Failure(faults.Errors())
	}
	return forBuild(cfg), nil
}
