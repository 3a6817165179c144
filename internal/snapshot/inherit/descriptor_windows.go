package inherit

// No process replaces its own image on Windows, so that nothing is inherited.

func duplicate(uintptr) int { return 0 }

func closeDescriptor(int) {}
