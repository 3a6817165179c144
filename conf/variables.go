package conf

// Variables returns the environment variables that stand in for options which the file leaves out, with their values.
// That of [ClusterKeyVariable] is withheld.
func (c *Config) Variables() map[string]string { return c.variables }

// useVariable records a variable for [Config.Variables].
func (l *loader) useVariable(name, value string) {
	if l.cfg.variables == nil {
		l.cfg.variables = make(map[string]string)
	}
	l.cfg.variables[name] = value
}

// noteIgnoredVariables points out those of [Options].FilelessVariables that the file does not read. It omits their
// values, which may hold secrets.
func (l *loader) noteIgnoredVariables() {
	for _, name := range l.o.FilelessVariables {
		if !l.params.imported[name] {
			l.notef(Pos{File: l.file}, "%s is ignored, because it only configures a gateway without a file; write the setting in this file, or unset the variable", name)
		}
	}
}
