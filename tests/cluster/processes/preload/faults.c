// Gives a program a slow disk or a wrong wall clock when it is loaded with LD_PRELOAD. The test
// changes the faults while the program runs, through the file that FAULTS_FILE names.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier): glibc defines this name.

#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The contents of the file. The type machineFaults in machine.go has the same layout.
struct Faults {
  int64_t clock_offset_seconds;
  int64_t sync_delay_ms;
  int64_t table_sync_delay_ms;
  int64_t delayed_syncs;
};

enum { kStepMs = 5 };

// A sanitizer's runtime may read the clock before the constructor has set these.
static struct Faults* faults;
static int (*next_clock_gettime)(clockid_t, struct timespec*);

__attribute__((constructor)) static void MapFaults(void) {
  const char* path = getenv("FAULTS_FILE");
  const int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
  void* mapped = mmap(NULL, sizeof *faults, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (mapped == MAP_FAILED) {
    perror("cannot map the file that FAULTS_FILE names");
    _exit(2);
  }
  close(fd);
  next_clock_gettime = (int (*)(clockid_t, struct timespec*))dlsym(RTLD_NEXT, "clock_gettime");
  faults = mapped;
}

static int64_t Load(const int64_t* field) { return __atomic_load_n(field, __ATOMIC_RELAXED); }

// Reads the delay again after each step, so that a hanging sync returns when the fault ends.
static void Delay(const int64_t* delay_ms) {
  if (Load(delay_ms) > 0) __atomic_fetch_add(&faults->delayed_syncs, 1, __ATOMIC_RELAXED);
  const struct timespec step = {.tv_nsec = kStepMs * 1000000L};
  for (int64_t waited_ms = 0; waited_ms < Load(delay_ms); waited_ms += kStepMs) {
    nanosleep(&step, NULL);
  }
}

static int IsTable(int fd) {
  char link[32];
  char path[4096] = {0};
  (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && strstr(path, ".sst") != NULL;
}

static int Sync(long call, int fd) {
  Delay(&faults->sync_delay_ms);
  if (Load(&faults->table_sync_delay_ms) > 0 && IsTable(fd)) Delay(&faults->table_sync_delay_ms);
  return (int)syscall(call, fd);
}

int fsync(int fd) { return Sync(SYS_fsync, fd); }

int fdatasync(int fildes) { return Sync(SYS_fdatasync, fildes); }

int clock_gettime(clockid_t clock_id, struct timespec* tp) {
  if (faults == NULL) return (int)syscall(SYS_clock_gettime, clock_id, tp);
  const int result = next_clock_gettime(clock_id, tp);
  if (result == 0 && (clock_id == CLOCK_REALTIME || clock_id == CLOCK_REALTIME_COARSE)) {
    tp->tv_sec += Load(&faults->clock_offset_seconds);
  }
  return result;
}
