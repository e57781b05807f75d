# The guest for the libvirt tests. It fits into a boot sector, so it starts within 0.1 s and needs only 4 MiB.
#
# Several times a second, it increments a counter, prints it on the serial port, and writes it to sector 1 of its disk with a
# number that identifies this boot. If another boot has written there since, it reports SPLIT-BRAIN. A new boot continues
# from the count on the disk. The guest obeys the ACPI power button.
#
# Sector 1 has three 32-bit fields: the count, the boot that wrote it, and the MiB of memory to fill for a migration. Two
# bytes follow: 1 to ignore the power button, and 1 to stay idle instead of counting.
#
# Lines: `UP COUNT`, `TICK COUNT`, `SPLIT-BRAIN COUNT`, `POWER-BUTTON COUNT`, and `IO-ERROR COUNT`, after which it
# halts. COUNT has eight hexadecimal digits.

.set COM1, 0x3f8
.set PM1_STATUS, 0x600          # of the PIIX4, where SeaBIOS puts it
.set PM1_ENABLE, 0x602
.set PM1_CONTROL, 0x604
.set POWER_BUTTON, 0x100
.set SLEEP_S5, 0x2000
.set BIOS_TICKS, 0x46c          # 18.2 a second
.ifndef PACE
.set PACE, 4                    # of those
.endif

.set record, 0x8000             # sector 1 in memory
.set record_count, record
.set record_boot, record + 4
.set record_fill, record + 8
.set record_deaf, record + 12
.set record_idle, record + 13

.code16
.globl start
start:
        ljmp    $0, $1f
1:      cli
        xor     %ax, %ax
        mov     %ax, %ds
        mov     %ax, %ss
        mov     $0x7000, %sp    # QEMU emulates writes to a page with code slowly
        mov     %dl, drive
        # Interrupt 9 belongs to ACPI. It has no handler, because the button is polled.
        in      $0xa1, %al
        or      $2, %al
        out     %al, $0xa1
        mov     $PM1_ENABLE, %dx
        mov     $POWER_BUTTON, %ax
        outw    %ax, %dx
        sti
        rdtsc
        mov     %eax, this_boot
        call    read
        jc      broken
        mov     record_count, %eax
        mov     %eax, count
        mov     record_boot, %eax
        mov     %eax, last_boot
        call    fill
        mov     $said_up, %si
        call    say

pace:   mov     BIOS_TICKS, %ebx
        add     $PACE, %ebx
1:      hlt
        cmpb    $0, record_deaf
        jne     2f
        mov     $PM1_STATUS, %dx
        inw     %dx, %ax
        test    $POWER_BUTTON, %ax
        jnz     off
2:      cmpb    $0, record_idle
        jne     1b
        cmp     %ebx, BIOS_TICKS
        jb      1b
        call    read
        jc      broken
        mov     count, %eax
        cmp     %eax, record_count
        jne     split
        mov     last_boot, %eax
        cmp     %eax, record_boot
        jne     split
write:  incl    count
        mov     count, %eax
        mov     %eax, record_count
        mov     this_boot, %eax
        mov     %eax, record_boot
        mov     %eax, last_boot
        mov     $0x43, %ah
        call    disk
        jc      broken
        mov     $said_tick, %si
        call    say
        jmp     pace
split:  mov     $said_split, %si
        call    say
        jmp     write

off:    mov     $said_button, %si
        call    say
        mov     $PM1_CONTROL, %dx
        mov     $SLEEP_S5, %ax
        outw    %ax, %dx
halt:   hlt
        jmp     halt
broken: mov     $said_io, %si
        call    say
        jmp     halt

# Fills memory from 1 MiB on with data that a migration must transfer. A brief switch to protected mode extends %es to 4 GiB.
fill:   mov     record_fill, %ecx
        shl     $18, %ecx
        jz      1f
        cli
        lgdt    table_place
        mov     %cr0, %eax
        inc     %ax
        mov     %eax, %cr0
        mov     $8, %bx
        mov     %bx, %es
        dec     %ax
        mov     %eax, %cr0
        sti
        mov     $0x100000, %edi
        cld
        addr32 rep stosl        # %eax is not 0
1:      ret

read:   mov     $0x42, %ah
disk:   mov     $packet, %si
        mov     drive, %dl
        int     $0x13
        ret

# The word at %si, then the count.
say:    cld
1:      lodsb
        test    %al, %al
        jz      1f
        call    put
        jmp     1b
1:      mov     count, %eax
        mov     $8, %cx
2:      rol     $4, %eax
        push    %eax
        and     $15, %al
        cmp     $10, %al        # to a hexadecimal digit, by decimal adjustment
        sbb     $0x69, %al
        das
        call    put
        pop     %eax
        loop    2b
        mov     $'\n', %al
put:    mov     $COM1, %dx
        out     %al, %dx
        ret

said_up:        .asciz "UP "
said_tick:      .asciz "TICK "
said_split:     .asciz "SPLIT-BRAIN "
said_io:        .asciz "IO-ERROR "
said_button:    .asciz "POWER-BUTTON "

.balign 8
table:          .quad 0, 0x008f92000000ffff     # data, base 0, 4 GiB
table_place:    .word . - table - 1
                .long table
.balign 4
packet:         .byte 16, 0                     # one sector to 0:record from sector 1
                .word 1, record, 0
                .quad 1
count:          .long 0
this_boot:      .long 0
last_boot:      .long 0
drive:          .byte 0
.org 510
                .word 0xaa55
