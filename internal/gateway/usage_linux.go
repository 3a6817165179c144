package gateway

import "github.com/prometheus/procfs"

// memoryAndFiles reads /proc.
func memoryAndFiles() (memory uint64, files int) {
	p, err := procfs.Self()
	if err != nil {
		return 0, 0
	}
	if s, err := p.Stat(); err == nil {
		memory = uint64(s.ResidentMemory())
	}
	files, _ = p.FileDescriptorsLen()
	return memory, files
}
