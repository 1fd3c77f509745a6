// Keeps the timed waits of the release's tarball independent of the system's clock.
//
// In a build for glibc 2.28, std::condition_variable waits until a time of CLOCK_REALTIME. Setting
// that clock back would delay the server's timers. scripts/release/build-tarball links this file
// with --wrap=pthread_cond_timedwait, so that the waits use CLOCK_MONOTONIC from glibc 2.30 on.
#include <pthread.h>
#include <time.h>

extern int pthread_cond_clockwait(pthread_cond_t*, pthread_mutex_t*, clockid_t,
                                  const struct timespec*) __attribute__((weak));
extern int __real_pthread_cond_timedwait(pthread_cond_t*, pthread_mutex_t*, const struct timespec*);

int __wrap_pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                  const struct timespec* deadline) {
  if (!pthread_cond_clockwait) return __real_pthread_cond_timedwait(condition, mutex, deadline);
  const long second = 1000000000;
  struct timespec now, until;
  clock_gettime(CLOCK_REALTIME, &now);
  clock_gettime(CLOCK_MONOTONIC, &until);
  // Borrowing one second keeps the sum positive.
  const long nanos = second + until.tv_nsec + deadline->tv_nsec - now.tv_nsec;
  until.tv_sec += deadline->tv_sec - now.tv_sec - 1 + nanos / second;
  until.tv_nsec = nanos % second;
  return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &until);
}
