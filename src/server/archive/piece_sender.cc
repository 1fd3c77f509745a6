#include "archive/piece_sender.h"

#include <utility>

#include "base/try.h"

namespace beachdb::archive {

PieceSender::~PieceSender() {
  MutexLock lock(mu_);
  ends_ = true;
  changed_.NotifyAll();
}

Status PieceSender::Send(std::string name, std::string bytes) {
  if (threads_.size() < in_flight_max_) {
    ASSIGN_OR_RETURN(std::unique_ptr<net::Thread> thread,
                     network_.Start("archive-piece", [this] { Run(); }));
    threads_.push_back(std::move(thread));
  }
  MutexLock lock(mu_);
  while (status_.ok() && in_flight_ == in_flight_max_) network_.Wait(mu_, changed_);
  if (!status_.ok()) return status_;
  queue_.push_back({std::move(name), std::move(bytes)});
  ++in_flight_;
  changed_.NotifyAll();
  return OkStatus();
}

Status PieceSender::Finish() {
  MutexLock lock(mu_);
  while (in_flight_ > 0) network_.Wait(mu_, changed_);
  return status_;
}

std::uint64_t PieceSender::confirmed_bytes() const {
  MutexLock lock(mu_);
  return confirmed_bytes_;
}

void PieceSender::Run() {
  MutexLock lock(mu_);
  while (!ends_) {
    if (queue_.empty()) {
      network_.Wait(mu_, changed_);
    } else {
      SendFirst();
    }
  }
}

void PieceSender::SendFirst() {
  const Piece piece = std::move(queue_.front());
  queue_.pop_front();
  Result<objects::Creation> created = objects::Creation::kCreated;
  {
    MutexUnlock unlock(mu_);
    created = store_.Create(piece.name, piece.bytes);
  }
  if (created.ok()) {
    confirmed_bytes_ += piece.bytes.size();
  } else if (status_.ok()) {
    status_ = created.error();
  }
  --in_flight_;
  changed_.NotifyAll();
}

}  // namespace beachdb::archive
