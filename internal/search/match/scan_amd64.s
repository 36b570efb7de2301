#include "go_asm.h"
#include "textflag.h"

// PROBE sets each byte of out to the buckets that pass for one of the 32 windows at AX. Base is the start of the
// text plus the offset of the probe.
#define PROBE(base, low, high, out) \
	VMOVDQU (base)(AX*1), out \
	VPSRLW  $4, out, Y2       \
	VPAND   Y3, out, out      \
	VPAND   Y3, Y2, Y2        \
	VPSHUFB out, low, out     \
	VPSHUFB Y2, high, Y2      \
	VPAND   Y2, out, out

// LOAD loads the probe at DX for PROBE, and advances DX.
#define LOAD(base, low, high) \
	MOVQ           probe_offset(DX), base \
	ADDQ           SI, base               \
	VBROADCASTI128 probe_low(DX), low     \
	VBROADCASTI128 probe_high(DX), high   \
	ADDQ           $probe__size, DX

// ONLY sets each byte of out to the only byte that passes a probe, and makes R13 negative if there are several.
#define ONLY(index, out) \
	ORQ          (index*probe__size+probe_only)(DX), R13 \
	VPBROADCASTB (index*probe__size+probe_only)(DX), out

// func scanAVX2(b []byte, n int, probes []probe) int
TEXT ·scanAVX2(SB), NOSPLIT, $0-64
	MOVQ         b_base+0(FP), SI
	MOVQ         n+24(FP), CX
	SUBQ         $32, CX                // the start of the last block
	MOVQ         probes_base+32(FP), DX
	MOVQ         probes_len+40(FP), R12
	IMULQ        $probe__size, R12
	ADDQ         DX, R12                // the end of the probes
	MOVL         $15, AX
	VMOVD        AX, X3
	VPBROADCASTB X3, Y3                 // selects the low half of each byte
	XORL         R13, R13
	ONLY(0, Y12)
	ONLY(1, Y13)
	ONLY(2, Y14)
	LOAD(R8, Y4, Y5)
	LOAD(R9, Y6, Y7)
	LOAD(R10, Y8, Y9)
	MOVQ         DX, R11                // the fourth probe
	XORL         AX, AX                 // the start of the block

skip:
	TESTQ R13, R13
	JMI   block
	LEAQ  -64(CX), BX
	JMP   enter

	// Comparing bytes is three times as fast as looking them up. This loop skips two blocks at a time, but not the last.
	PCALIGN $32

compare:
	VPCMPEQB  (R8)(AX*1), Y12, Y0
	VPCMPEQB  (R9)(AX*1), Y13, Y1
	VPCMPEQB  (R10)(AX*1), Y14, Y2
	VPAND     Y1, Y0, Y0
	VPAND     Y2, Y0, Y0
	VPCMPEQB  32(R8)(AX*1), Y12, Y10
	VPCMPEQB  32(R9)(AX*1), Y13, Y1
	VPCMPEQB  32(R10)(AX*1), Y14, Y2
	VPAND     Y1, Y10, Y10
	VPAND     Y2, Y10, Y10
	VPOR      Y10, Y0, Y0
	VPMOVMSKB Y0, DI
	TESTL     DI, DI
	JNE       block
	ADDQ      $64, AX

enter:
	CMPQ AX, BX
	JLE  compare

	PCALIGN $32

block:
	PROBE(R8, Y4, Y5, Y0)
	PROBE(R9, Y6, Y7, Y1)
	VPAND  Y1, Y0, Y0
	PROBE(R10, Y8, Y9, Y1)
	VPTEST Y1, Y0
	JNE    candidate

next:
	ADDQ $32, AX
	CMPQ AX, CX
	JLE  skip

	// The last block overlaps the one before it, so that it ends with the last window.
	SUBQ $32, AX
	CMPQ AX, CX
	MOVQ CX, AX
	JNE  block
	MOVQ $-1, AX
	JMP  done

candidate:
	MOVQ R11, DX

more:
	VPAND  Y1, Y0, Y0
	CMPQ   DX, R12
	JEQ    found
	LOAD(BX, Y10, Y11)
	PROBE(BX, Y10, Y11, Y1)
	VPTEST Y1, Y0
	JNE    more
	JMP    next

found:
	VPXOR     Y1, Y1, Y1
	VPCMPEQB  Y1, Y0, Y0
	VPMOVMSKB Y0, BX
	NOTL      BX
	BSFL      BX, BX
	ADDQ      BX, AX

done:
	VZEROUPPER
	MOVQ AX, ret+56(FP)
	RET

// PROBE512 and LOAD512 are like PROBE and LOAD, for 64 windows. One instruction looks up all bytes.
#define PROBE512(base, low, high, out) \
	VMOVDQU64 (base)(AX*1), out \
	VPERMI2B  high, low, out

#define LOAD512(base, low, high) \
	MOVQ      probe_offset(DX), base    \
	ADDQ      SI, base                  \
	VMOVDQU64 probe_folded(DX), low     \
	VMOVDQU64 probe_folded+64(DX), high \
	ADDQ      $probe__size, DX

// func scanAVX512(b []byte, n int, probes []probe) int
TEXT ·scanAVX512(SB), NOSPLIT, $0-64
	MOVQ  b_base+0(FP), SI
	MOVQ  n+24(FP), CX
	SUBQ  $64, CX
	MOVQ  probes_base+32(FP), DX
	MOVQ  probes_len+40(FP), R12
	IMULQ $probe__size, R12
	ADDQ  DX, R12
	LOAD512(R8, Z4, Z5)
	LOAD512(R9, Z6, Z7)
	LOAD512(R10, Z8, Z9)
	MOVQ  DX, R11
	XORL  AX, AX

	PCALIGN $32

block:
	PROBE512(R8, Z4, Z5, Z0)
	PROBE512(R9, Z6, Z7, Z1)
	VPANDQ   Z1, Z0, Z0
	PROBE512(R10, Z8, Z9, Z1)
	VPTESTMB Z1, Z0, K1
	KORTESTQ K1, K1
	JNE      candidate

next:
	ADDQ $64, AX
	CMPQ AX, CX
	JLE  block
	SUBQ $64, AX
	CMPQ AX, CX
	MOVQ CX, AX
	JNE  block
	MOVQ $-1, AX
	JMP  done

candidate:
	MOVQ R11, DX

more:
	CMPQ     DX, R12
	JEQ      found
	VPANDQ   Z1, Z0, Z0
	LOAD512(BX, Z10, Z11)
	PROBE512(BX, Z10, Z11, Z1)
	VPTESTMB Z1, Z0, K1
	KORTESTQ K1, K1
	JNE      more
	JMP      next

found:
	KMOVQ K1, BX
	BSFQ  BX, BX
	ADDQ  BX, AX

done:
	VZEROUPPER
	MOVQ AX, ret+56(FP)
	RET
