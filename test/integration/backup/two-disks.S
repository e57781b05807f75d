# A boot sector that writes a counter to its first disk and then to its second, about 18 times a second, and prints
# `TICK COUNT` afterward. Each count goes to the next cluster of 64 KiB, which a backup must then copy to its scratch
# file. At any point in time, the first disk is ahead of the second by at most one count.

.set COM1, 0x3f8
.set CLUSTERS, 256
.set record, 0x8000

.ifndef PACE
.set PACE, 1                    # timer interrupts per count
.endif

.code16
.globl start
start:
        ljmp    $0, $1f
1:      xor     %ax, %ax
        mov     %ax, %ds
        mov     %ax, %ss
        mov     $0x7000, %sp    # QEMU emulates writes to a page with code slowly
        sti
        cld
        movl    $0, record
        mov     $text_up, %si
        call    print
next:
.rept PACE
        hlt
.endr
        incl    record
        mov     record, %eax
        and     $CLUSTERS - 1, %eax
        shl     $7, %eax
        inc     %eax
        mov     %eax, sector
        mov     $0x80, %dl
        call    write
        mov     $0x81, %dl
        call    write
        mov     $text_tick, %si
        call    print
        jmp     next

write:  mov     $0x4300, %ax
        mov     $packet, %si
        int     $0x13
        jc      1f
        ret
1:      mov     $text_error, %si
        call    print
2:      hlt
        jmp     2b

# Prints the text at %si, and the count.
print:  mov     $COM1, %dx
1:      lodsb
        test    %al, %al
        jz      2f
        out     %al, %dx
        jmp     1b
2:      mov     record, %ebx
        mov     $8, %cx
3:      rol     $4, %ebx
        mov     %bx, %si
        and     $15, %si
        mov     digits(%si), %al
        out     %al, %dx
        loop    3b
        mov     $'\n', %al
        out     %al, %dx
        ret

digits:         .ascii "0123456789ABCDEF"
text_up:        .asciz "UP "
text_tick:      .asciz "TICK "
text_error:     .asciz "IO-ERROR "
.balign 4
packet:         .byte 16, 0
                .word 1, record, 0
sector:         .quad 0
.org 510
                .word 0xaa55
