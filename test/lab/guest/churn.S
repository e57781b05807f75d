# A guest that rewrites 12 MiB of its memory without a pause, and verifies every word before it replaces it. The passes
# alternate between zeros and their own number. It prints a dot after each pass, and an X for each wrong word.

.set COM1, 0x3f8
.set FIRST, 0x100000
.set WORDS, 12 << 18

.code16
.globl start
start:  cli
        xor     %ax, %ax
        mov     %ax, %ds
        lgdt    table_place
        mov     %cr0, %eax
        inc     %ax
        mov     %eax, %cr0
        ljmp    $8, $flat

.code32
flat:   mov     $16, %ax
        mov     %ax, %ds
        mov     %ax, %es
        mov     $COM1, %dx
        xor     %eax, %eax
        mov     $FIRST, %edi
        mov     $WORDS, %ecx
        cld
        rep stosl
        xor     %ebx, %ebx      # the value of the previous pass
        xor     %ebp, %ebp      # the number of the pass
pass:   inc     %ebp
        xor     %esi, %esi      # the value of this pass
        test    %ebx, %ebx
        cmovz   %ebp, %esi
        mov     $FIRST, %edi
        mov     $WORDS, %ecx
word:   cmp     %ebx, (%edi)
        je      1f
        mov     $'X', %al
        out     %al, %dx
1:      mov     %esi, (%edi)
        add     $4, %edi
        loop    word
        mov     %esi, %ebx
        mov     $'.', %al
        out     %al, %dx
        jmp     pass

.balign 8
table:          .quad 0, 0x00cf9a000000ffff, 0x00cf92000000ffff         # code and data, base 0, 4 GiB
table_place:    .word . - table - 1
                .long table
.org 510
                .word 0xaa55
