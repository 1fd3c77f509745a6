#include "archive/restore/request_window.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive {

RequestWindow::~RequestWindow() {
  {
    MutexLock lock(mu_);
    stops_ = true;
    added_.NotifyAll();
  }
  threads_.clear();
}

Status RequestWindow::Add(std::uint64_t bytes, std::function<Reply()> request) {
  CHECK(Accepts(bytes));
  if (threads_.size() < std::min(count_ + 1, kThreadsMax)) {
    ASSIGN_OR_RETURN(std::unique_ptr<net::Thread> thread,
                     network_.Start("archive-read", [this] { Work(); }));
    threads_.push_back(std::move(thread));
  }
  ++count_;
  bytes_ += bytes;
  MutexLock lock(mu_);
  slots_.push_back({bytes, std::move(request), std::nullopt});
  added_.NotifyAll();
  return OkStatus();
}

RequestWindow::Reply RequestWindow::Take() {
  CHECK(!empty());
  MutexLock lock(mu_);
  while (!slots_.front().reply.has_value()) network_.Wait(mu_, answered_);
  Reply reply = *std::move(slots_.front().reply);
  --count_;
  bytes_ -= slots_.front().bytes;
  slots_.pop_front();
  --started_;
  return reply;
}

bool RequestWindow::AwaitOldest() {
  CHECK(!empty());
  MutexLock lock(mu_);
  if (!slots_.front().reply.has_value()) network_.Wait(mu_, answered_);
  return slots_.front().reply.has_value();
}

void RequestWindow::Wake() {
  MutexLock lock(mu_);
  answered_.NotifyAll();
}

void RequestWindow::Work() {
  MutexLock lock(mu_);
  for (;;) {
    while (!stops_ && started_ == slots_.size()) network_.Wait(mu_, added_);
    if (stops_) return;
    // The reference stays valid, because a slot is removed only after it has its reply.
    Slot& slot = slots_[started_++];
    std::optional<Reply> reply;
    {
      MutexUnlock unlock(mu_);
      reply.emplace(slot.request());
    }
    slot.reply = std::move(reply);
    answered_.NotifyAll();
  }
}

}  // namespace beachdb::archive
