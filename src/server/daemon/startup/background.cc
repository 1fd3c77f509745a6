#include "daemon/startup/background.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <utility>

#include "io/blocking_write.h"
#include "io/posix_error.h"
#include "io/private_files.h"

namespace beachdb::server {
namespace {

[[noreturn]] void ExitWhenChildIsReady(pid_t child, int from_child) {
  sigset_t none;
  sigemptyset(&none);
  ::pthread_sigmask(SIG_SETMASK, &none, nullptr);
  if (char ready = 0; ::read(from_child, &ready, 1) == 1) _exit(0);
  int status = 0;
  if (::waitpid(child, &status, 0) != child) _exit(EXIT_FAILURE);
  _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

}  // namespace

BackgroundProcess::~BackgroundProcess() {
  // The path may name a device, such as /dev/null. A file that remains is replaced at the next
  // start.
  struct stat file {};
  if (::lstat(pid_file_.c_str(), &file) == 0 && S_ISREG(file.st_mode)) ::unlink(pid_file_.c_str());
}

Status BackgroundProcess::Fork(const service::Settings& settings) {
  // The exit of the parent would make systemd stop the service, or would end a container.
  const bool is_supervised =
      (settings.supervised != 0 && std::getenv("NOTIFY_SOCKET") != nullptr) || ::getpid() == 1;
  if (settings.daemonize == 0 || is_supervised) return OkStatus();
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return PosixError("daemonize: pipe", errno);
  const pid_t child = ::fork();
  if (child < 0) return PosixError("daemonize: fork", errno);
  ::close(ends[child == 0 ? 0 : 1]);
  if (child != 0) ExitWhenChildIsReady(child, ends[0]);
  to_parent_ = ends[1];
  return ::setsid() < 0 ? PosixError("daemonize: setsid", errno) : OkStatus();
}

Status BackgroundProcess::WritePidFile(const std::string& path) {
  if (path.empty()) return OkStatus();
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  const bool written = file >= 0 && WriteBlocking(file, std::to_string(::getpid()) + "\n");
  const int error = errno;
  if (file >= 0) {
    // The file holds no secret, and monitors of other accounts read it.
    if (struct stat about{}; ::fstat(file, &about) == 0 && S_ISREG(about.st_mode))
      ::fchmod(file, (about.st_mode & ACCESSPERMS) | (S_IROTH & ~InheritedUmask()));
    ::close(file);
    pid_file_ = path;
  }
  return written ? OkStatus() : PosixError("cannot write the pid file " + path, error);
}

Status BackgroundProcess::ReleaseParent() {
  if (to_parent_ < 0) return OkStatus();
  const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  if (null < 0) return PosixError("daemonize: opening /dev/null", errno);
  for (int stream = 0; stream <= STDERR_FILENO; ++stream) ::dup2(null, stream);
  ::close(null);
  // The write fails only if the parent has been ended, which does not concern the server.
  WriteBlocking(to_parent_, "1");
  ::close(std::exchange(to_parent_, -1));
  return OkStatus();
}

}  // namespace beachdb::server
