package demo

import "sync/atomic"

// A member is one gateway process of the demo's cluster. All fields except down belong to the demo's goroutine.
type member struct {
	child
	*place
	view view

	down atomic.Bool // the process was killed; read by the clients when they dial
}

// start runs the member's process, as [child.run] does.
func (m *member) start(o *Options, r *room, line func(string), exited func(error)) error {
	args := append([]string{"-config", r.path(m.File), "-D", "GATEWAY_HOME=" + r.dir}, m.defines()...)
	if err := m.run(o, r, m.Name, args, line, exited); err != nil {
		return err
	}
	m.view = view{public: m.PublicURI(), members: 1}
	m.down.Store(false)
	return nil
}

// kill sends SIGKILL to the member.
func (m *member) kill() {
	m.down.Store(true)
	m.enter(killed)
	_ = m.cmd.Process.Kill()
}

func (m *member) recordLine(text string) {
	m.child.recordLine(text)
	m.view.read(text)
}
