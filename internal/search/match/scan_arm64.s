#include "go_asm.h"
#include "textflag.h"

// LOOKUP replaces each byte of text by the buckets that pass for it.
#define LOOKUP(text, low, high, spare) \
	VUSHR $4, text.B16, spare.B16          \
	VAND  V31.B16, text.B16, text.B16      \
	VTBL  text.B16, [low.B16], text.B16    \
	VTBL  spare.B16, [high.B16], spare.B16 \
	VAND  spare.B16, text.B16, text.B16

// PROBE keeps the buckets in V0 and V1 that pass for the 32 windows at R3. Base is the start of the text plus the
// offset of the probe.
#define PROBE(base, low, high) \
	ADD  R3, base, R4           \
	VLD1 (R4), [V2.B16, V3.B16] \
	LOOKUP(V2, low, high, V4)   \
	LOOKUP(V3, low, high, V5)   \
	VAND V2.B16, V0.B16, V0.B16 \
	VAND V3.B16, V1.B16, V1.B16

// LOAD loads the probe at R2 for PROBE, and advances R2. The field high follows low.
#define LOAD(base, low, high) \
	MOVD probe_offset(R2), base    \
	ADD  R0, base                  \
	ADD  $probe_low, R2, R4        \
	VLD1 (R4), [low.B16, high.B16] \
	ADD  $probe__size, R2

// ANY sets R4 to zero if no bucket is left in V0 and V1.
#define ANY \
	VORR V0.B16, V1.B16, V2.B16 \
	VEXT $8, V2.B16, V2.B16, V3.B16 \
	VORR V2.B16, V3.B16, V2.B16 \
	VMOV V2.D[0], R4

// FIRST goes to found if one of eight windows has a bucket left. Otherwise it advances R3 past them.
#define FIRST(windows) \
	VMOV windows, R4 \
	CBNZ R4, found   \
	ADD  $8, R3

// func scanNEON(b []byte, n int, probes []probe) int
TEXT ·scanNEON(SB), NOSPLIT, $0-64
	MOVD  b_base+0(FP), R0
	MOVD  n+24(FP), R1
	SUB   $32, R1                // the start of the last block
	MOVD  probes_base+32(FP), R2
	MOVD  probes_len+40(FP), R12
	MOVD  $probe__size, R4
	MUL   R4, R12
	ADD   R2, R12                // the end of the probes
	VMOVI $15, V31.B16           // selects the low half of each byte
	LOAD(R8, V16, V17)
	LOAD(R9, V18, V19)
	LOAD(R10, V20, V21)
	MOVD  R2, R11                // the fourth probe
	MOVD  $0, R3                 // the start of the block

block:
	VMOVI $255, V0.B16
	VMOVI $255, V1.B16
	PROBE(R8, V16, V17)
	PROBE(R9, V18, V19)
	PROBE(R10, V20, V21)
	ANY
	CBNZ  R4, candidate

next:
	CMP R1, R3
	BEQ none

	// The last block overlaps the one before it, so that it ends with the last window.
	ADD  $32, R3
	CMP  R1, R3
	CSEL GT, R1, R3, R3
	B    block

none:
	MOVD $-1, R3
	MOVD R3, ret+56(FP)
	RET

candidate:
	MOVD R11, R2

more:
	CMP  R12, R2
	BEQ  passed
	LOAD(R5, V22, V23)
	PROBE(R5, V22, V23)
	ANY
	CBNZ R4, more
	B    next

passed:
	FIRST(V0.D[0])
	FIRST(V0.D[1])
	FIRST(V1.D[0])
	VMOV V1.D[1], R4

found:
	RBIT R4, R4
	CLZ  R4, R4
	ADD  R4>>3, R3
	MOVD R3, ret+56(FP)
	RET
