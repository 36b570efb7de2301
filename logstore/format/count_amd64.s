#include "textflag.h"

// func countSpecialSSE2(b []byte) (quotes, backslashes int, control, ascii bool)
TEXT ·countSpecialSSE2(SB), NOSPLIT, $0-42
	MOVQ       b_base+0(FP), SI
	MOVQ       b_len+8(FP), DI
	LEAQ       -16(SI)(DI*1), DI        // the last 16 bytes
	MOVQ       $0x2222222222222222, AX
	MOVQ       AX, X4
	PUNPCKLQDQ X4, X4                   // quotation marks
	MOVQ       $0x5c5c5c5c5c5c5c5c, AX
	MOVQ       AX, X5
	PUNPCKLQDQ X5, X5                   // backslashes
	PCMPEQB    X6, X6                   // the least byte in each place
	PXOR       X7, X7                   // all bits in each place
	XORQ       R8, R8
	XORQ       R9, R9
	XORQ       CX, CX                   // how many of the 16 bytes were counted before

next:
	MOVOU    (SI), X0
	PMINUB   X0, X6
	POR      X0, X7
	MOVO     X0, X1
	PCMPEQB  X4, X0
	PCMPEQB  X5, X1
	PMOVMSKB X0, AX
	PMOVMSKB X1, BX
	SHRL     CX, AX
	SHRL     CX, BX
	POPCNTL  AX, AX
	POPCNTL  BX, BX
	ADDQ     AX, R8
	ADDQ     BX, R9
	CMPQ     SI, DI
	JEQ      done
	ADDQ     $16, SI
	CMPQ     SI, DI
	JLS      next

	// The last 16 bytes overlap with those before them.
	MOVQ SI, CX
	SUBQ DI, CX
	MOVQ DI, SI
	JMP  next

done:
	MOVQ       R8, quotes+24(FP)
	MOVQ       R9, backslashes+32(FP)
	MOVQ       $0x1f1f1f1f1f1f1f1f, AX
	MOVQ       AX, X1
	PUNPCKLQDQ X1, X1
	PMINUB     X6, X1
	PCMPEQB    X6, X1
	PMOVMSKB   X1, AX
	TESTL      AX, AX
	SETNE      control+40(FP)
	PMOVMSKB   X7, AX
	TESTL      AX, AX
	SETEQ      ascii+41(FP)
	RET
