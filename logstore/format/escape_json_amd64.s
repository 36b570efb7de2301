#include "textflag.h"

// func escapeWordsSSSE3(dst, s []byte, shuffles *[256][16]byte) (written, read int)
TEXT ·escapeWordsSSSE3(SB), NOSPLIT, $0-72
	MOVQ dst_base+0(FP), DI
	MOVQ s_base+24(FP), SI
	MOVQ s_len+32(FP), CX
	MOVQ shuffles+48(FP), R8
	ANDQ $~7, CX
	XORQ BX, BX                  // written
	XORQ DX, DX                  // read
	MOVQ $0x2222222222222222, AX
	MOVQ AX, X4                  // quotation marks
	MOVQ $0x5c5c5c5c5c5c5c5c, AX
	MOVQ AX, X5                  // backslashes
	MOVQ $0x1f1f1f1f1f1f1f1f, AX
	MOVQ AX, X6                  // the last control character

next:
	CMPQ DX, CX
	JEQ  done

	// X0 is the word and eight backslashes. The comparisons below never match these.
	MOVQ       (SI)(DX*1), X0
	PUNPCKLQDQ X5, X0

	// Stop at a control character.
	MOVO     X0, X1
	PMINUB   X6, X1
	PCMPEQB  X0, X1
	PMOVMSKB X1, AX
	TESTL    AX, AX
	JNE      done

	// AX gets a bit for each byte that needs a backslash.
	MOVO     X0, X1
	MOVO     X0, X2
	PCMPEQB  X4, X1
	PCMPEQB  X5, X2
	POR      X2, X1
	PMOVMSKB X1, AX

	SHLL    $4, AX
	MOVOU   (R8)(AX*1), X1
	PSHUFB  X1, X0
	MOVOU   X0, (DI)(BX*1)
	POPCNTL AX, AX
	LEAQ    8(BX)(AX*1), BX
	ADDQ    $8, DX
	JMP     next

done:
	MOVQ BX, written+56(FP)
	MOVQ DX, read+64(FP)
	RET
