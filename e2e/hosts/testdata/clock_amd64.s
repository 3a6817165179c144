#include "textflag.h"

TEXT ·hookClock(SB), NOSPLIT, $0-0
	MOVQ runtime·vdsoClockgettimeSym(SB), AX
	MOVQ AX, ·realClockGettime(SB)
	LEAQ clockGettime<>(SB), AX
	MOVQ AX, runtime·vdsoClockgettimeSym(SB)
	RET

// clockGettime has the C calling convention: DI is the clock, and SI points to a timespec.
TEXT clockGettime<>(SB), NOSPLIT|NOFRAME, $0
	MOVQ  ·realClockGettime(SB), AX
	TESTL DI, DI // CLOCK_REALTIME is 0
	JZ    wall
	JMP   AX

wall:
	PUSHQ SI
	CALL  AX
	POPQ  SI
	MOVQ  ·clockOffset(SB), CX
	MOVQ  (CX), CX
	ADDQ  CX, (SI)
	RET
