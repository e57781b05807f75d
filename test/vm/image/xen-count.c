/*
 * Like the boot sector in test/lab (tick.S), the Xen guest counts on its console and on its disk. If another copy has
 * written to the disk since, it reports SPLIT-BRAIN. The first sector holds the count and a number that identifies this boot.
 * It is written in C because starting a process takes seconds under nested emulation.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

enum { SECTOR = 512, SECONDS_PER_TICK = 2 };

static char stored[SECTOR + 1] __attribute__((aligned(4096)));
static char written[SECTOR] __attribute__((aligned(4096)));
static unsigned count;

static void report(const char *word) { dprintf(1, "%s %08X\n", word, count); }

static void halt_unless(int condition, const char *word) {
  if (condition) return;
  report(word);
  for (;;) pause();
}

int main(void) {
  unsigned boot;
  int disk = open("/dev/xvda", O_RDWR | O_DIRECT | O_DSYNC);
  halt_unless(getrandom(&boot, sizeof boot, GRND_INSECURE) == sizeof boot, "IO-ERROR");
  halt_unless(pread(disk, stored, SECTOR, 0) == SECTOR, "IO-ERROR");
  /* A new disk has no count yet. */
  sscanf(stored, "%8X", &count);
  memcpy(written, stored, SECTOR);
  report("UP");
  for (;;) {
    sleep(SECONDS_PER_TICK);
    halt_unless(pread(disk, stored, SECTOR, 0) == SECTOR, "IO-ERROR");
    halt_unless(memcmp(stored, written, SECTOR) == 0, "SPLIT-BRAIN");
    snprintf(written, SECTOR, "%08X %08x\n", ++count, boot);
    halt_unless(pwrite(disk, written, SECTOR, 0) == SECTOR, "IO-ERROR");
    report("TICK");
  }
}
