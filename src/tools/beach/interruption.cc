#include "tools/beach/interruption.h"

#include <atomic>

namespace beachdb::tools {
namespace {

std::atomic<bool>& HasSignalArrived() {
  static std::atomic<bool> has_arrived{false};
  return has_arrived;
}

}  // namespace

Interruption::Interruption() {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    ::sigaction(signal, nullptr, &earlier_[signal]);
    if (earlier_[signal].sa_handler == SIG_IGN) continue;  // for example, by nohup
    struct sigaction action {};
    action.sa_handler = [](int /*signal*/) { HasSignalArrived() = true; };
    // The program timeout and a closing terminal send their signals twice.
    action.sa_flags = SA_RESTART | (signal == SIGINT ? static_cast<int>(SA_RESETHAND) : 0);
    ::sigaction(signal, &action, nullptr);
  }
}

Interruption::~Interruption() {
  for (const auto& [signal, action] : earlier_) ::sigaction(signal, &action, nullptr);
  HasSignalArrived() = false;
}

Status Interruption::Check() {
  return HasSignalArrived() ? Error(Code::kShutDown, "a signal has stopped the command")
                            : OkStatus();
}

}  // namespace beachdb::tools
