package conf

// DrainModeVariable is the environment variable that sets kz:drain.mode for a file that does not.
const DrainModeVariable = "KZFAST_DRAIN_MODE"

// DrainLingerVariable is the environment variable that sets kz:drain.linger for a file that does not.
const DrainLingerVariable = "KZFAST_DRAIN_LINGER"

// gatewayFromEnvironment returns a kz:gateway element with [Options].DrainMode and [Options].DrainLinger.
func (l *loader) gatewayFromEnvironment() *node {
	gateway := new(node)
	for _, v := range []struct{ variable, option, text string }{
		{DrainModeVariable, "kz:drain.mode", l.o.DrainMode},
		{DrainLingerVariable, "kz:drain.linger", l.o.DrainLinger},
	} {
		if v.text == "" {
			continue
		}
		e := gatewayBlock.row(v.option)
		text := e.canonicalWord(v.text)
		if fault, _ := e.fault(text); fault != "" {
			l.errorf(Pos{}, "KZ-16", "%s: %s", v.variable, fault)
			continue
		}
		gateway.children = append(gateway.children, &node{text: text, entry: e})
	}
	return gateway
}
