package proc

import "testing"

func TestOthersExcludeDescendantsAndTheKernel(t *testing.T) {
	all := map[int]Stat{
		1: {CPU: 1}, 2: {CPU: 1000, Kernel: true},
		3: {Parent: 1, CPU: 2, ChildrenCPU: 4}, // a build whose compilers have ended
		4: {Parent: 1, CPU: 1000}, 5: {Parent: 4, CPU: 1000}, 6: {Parent: 5, ChildrenCPU: 1000},
	}
	if got := othersCPU(all, 4); got != 7 {
		t.Errorf("got %d, want 7", got)
	}
}
