package conf

// DrainModeVariable is the environment variable that sets kz:drain.mode for a file that does not. Release 1.3.0 rejects the
// option but ignores the variable, so members of both releases can share a file, as they do in a rollout of the Helm chart.
const DrainModeVariable = "KZFAST_DRAIN_MODE"

// drainModeFromEnvironment returns a kz:gateway element with [Options].DrainMode, or nil.
func (l *loader) drainModeFromEnvironment() *node {
	if l.o.DrainMode == "" {
		return nil
	}
	e := gatewayBlock.row("kz:drain.mode")
	text := e.canonicalWord(l.o.DrainMode)
	if fault, _ := e.fault(text); fault != "" {
		l.errorf(Pos{}, "KZ-16", "%s: %s", DrainModeVariable, fault)
		return nil
	}
	return &node{children: []*node{{text: text, entry: e}}}
}
