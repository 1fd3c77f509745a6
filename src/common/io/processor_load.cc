#include "io/processor_load.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <charconv>
#include <cstddef>

#include "io/stream_guard.h"

namespace beachdb {

// The text looks like "0.20 0.18 0.12 3/80 11206", where 3 of 80 threads are runnable.
bool ShowsIdleProcessor(std::string_view load_average, unsigned processors) {
  const std::size_t slash = load_average.find('/');
  if (slash == std::string_view::npos || processors == 0) return true;
  const std::size_t space = load_average.rfind(' ', slash);
  if (space == std::string_view::npos) return true;
  const char* const end = load_average.data() + slash;
  unsigned runnable = 0;
  const auto parsed = std::from_chars(load_average.data() + space + 1, end, runnable);
  return parsed.ptr != end || runnable < processors;
}

bool SampleIdleProcessor(unsigned processors) {
  const StreamGuard guard;
  const int fd = ::open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
  if (fd < 0) return true;
  std::array<char, 128> text{};
  const ssize_t size = ::read(fd, text.data(), text.size());
  ::close(fd);
  return size < 0 || ShowsIdleProcessor({text.data(), static_cast<std::size_t>(size)}, processors);
}

}  // namespace beachdb
