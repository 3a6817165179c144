package check

import "github.com/kzfast/kzfast/conf"

// LoadAnywhere is [Load] for a file that need not be meant for this host.
func LoadAnywhere(file string, o conf.Options) (*conf.Config, error) {
	cfg, faults, _ := validate(file, o)
	if faults.Failed() {
		return nil, Failure(faults.Errors())
	}
	return forBuild(cfg), nil
}
