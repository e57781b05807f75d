/*
 * The only program of the Linux guest. It stores numbered records for a TCP client, one in each sector of its disk.
 * It is written in C because starting a process takes about a second under nested emulation.
 *
 * The server greets each connection with a line that identifies this boot, and then accepts these lines:
 *   write N TEXT   stores TEXT in sector N, and replies "ok" when the disk has confirmed the write
 *   read N         replies with the text of each of the first N sectors, one per line
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PORT = 7000, SECTOR = 512, BATCH = 128, LINE = 80 };

static char sectors[BATCH * SECTOR] __attribute__((aligned(4096)));

/* The guest stops responding after an error, so that the client detects it. */
static long must(long result, const char *what) {
  if (result >= 0) return result;
  perror(what);
  for (;;) pause();
}

static void load_modules(void) {
  char name[LINE];
  must(chdir("/modules"), "/modules");
  FILE *order = fopen("order", "r");
  while (fscanf(order, "%79s", name) == 1) must(syscall(SYS_finit_module, open(name, O_RDONLY), "", 0), name);
}

static int listen_on(const char *address) {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in own = {AF_INET, htons(PORT), {inet_addr(address)}};
  struct ifreq interface = {.ifr_name = "eth0"};
  memcpy(&interface.ifr_addr, &own, sizeof own);
  must(ioctl(listener, SIOCSIFADDR, &interface), address);
  interface.ifr_flags = IFF_UP;
  must(ioctl(listener, SIOCSIFFLAGS, &interface), "eth0");
  must(bind(listener, (struct sockaddr *)&own, sizeof own), "bind");
  must(listen(listener, 128), "listen");
  /* A real guest contacts its router or its name server when it boots, so the switches learn where it runs. */
  struct sockaddr_in router = {AF_INET, htons(9), {inet_addr(getenv("router"))}};
  must(sendto(socket(AF_INET, SOCK_DGRAM, 0), "", 0, 0, (struct sockaddr *)&router, sizeof router), "router");
  return listener;
}

static void store(int disk, long number, const char *text) {
  strncpy(sectors, text, SECTOR);
  must(pwrite(disk, sectors, SECTOR, number * SECTOR) == SECTOR ? 0 : -1, "write");
}

static void list(int disk, long count, int client) {
  static char lines[BATCH * LINE];
  for (long first = 0; first < count; first += BATCH) {
    int length = 0;
    must(pread(disk, sectors, sizeof sectors, first * SECTOR) == sizeof sectors ? 0 : -1, "read");
    for (long index = 0; index < BATCH && first + index < count; index++)
      length += sprintf(lines + length, "%.63s\n", sectors + index * SECTOR);
    send(client, lines, length, 0);
  }
}

/* A request is one short line, so it arrives in one piece. Returns 0 if the connection has ended. */
static int serve(int disk, int client) {
  char line[LINE] = "", text[LINE];
  long number;
  if (read(client, line, sizeof line - 1) <= 0) return 0;
  if (sscanf(line, "write %ld %63s", &number, text) == 2) {
    store(disk, number, text);
    send(client, "ok\n", 3, 0);
  } else if (sscanf(line, "read %ld", &number) == 1) {
    list(disk, number, client);
  }
  return 1;
}

int main(void) {
  unsigned long boot;
  signal(SIGPIPE, SIG_IGN);
  must(mount("dev", "/dev", "devtmpfs", 0, NULL), "/dev");
  load_modules();
  int disk = must(open("/dev/vda", O_RDWR | O_DIRECT | O_DSYNC), "/dev/vda");
  /* The kernel passes its unknown parameters in the environment. */
  struct pollfd sockets[] = {{listen_on(getenv("address")), POLLIN}, {-1, POLLIN}};
  must(getrandom(&boot, sizeof boot, GRND_INSECURE), "getrandom");
  dprintf(1, "UP %lx\n", boot);
  for (;;) {
    poll(sockets, 2, -1);
    /* The client reconnects after a timeout, so a new connection replaces the previous one. */
    if (sockets[0].revents) {
      close(sockets[1].fd);
      sockets[1].fd = accept(sockets[0].fd, NULL, NULL);
      dprintf(sockets[1].fd, "%lx\n", boot);
    } else if (sockets[1].revents && !serve(disk, sockets[1].fd)) {
      close(sockets[1].fd);
      sockets[1].fd = -1;
    }
  }
}
