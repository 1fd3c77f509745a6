// Counts the calls of fsync and fdatasync in a program that loads this library with LD_PRELOAD. The
// count is a 64-bit integer in the file that the environment variable SYNC_COUNT_FILE names.
// bench-server and bench-types build it, and use it for servers that do not report their syncs.
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic uint64_t* sync_count;

__attribute__((constructor)) static void MapSyncCount(void) {
  const char* path = getenv("SYNC_COUNT_FILE");
  const int fd = path == NULL ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  void* mapped = MAP_FAILED;
  if (fd >= 0 && ftruncate(fd, sizeof *sync_count) == 0) {
    mapped = mmap(NULL, sizeof *sync_count, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  }
  if (mapped == MAP_FAILED) {
    fputs("count_syncs: cannot map the counter; set SYNC_COUNT_FILE to a writable file\n", stderr);
    exit(2);
  }
  close(fd);
  sync_count = mapped;
}

int fsync(int fd) {
  atomic_fetch_add(sync_count, 1);
  return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
  atomic_fetch_add(sync_count, 1);
  return (int)syscall(SYS_fdatasync, fd);
}
