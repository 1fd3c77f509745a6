// Keeps the replies of a pipeline that are ready before those of earlier commands.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "service/limits/budget.h"
#include "service/pipeline.h"

namespace beachdb::service {

class HeldReplies {
 public:
  HeldReplies(Budget& budget, std::shared_ptr<ConnectionMemory> owner)
      : charge_(budget, std::move(owner)) {}

  bool empty() const { return count_ == 0; }
  std::size_t bytes() const { return bytes_; }
  bool Has(std::size_t command) const {
    return command < replies_.size() && !replies_[command].empty();
  }

  // REQUIRES: the command has no reply yet, and `reply` is not empty.
  void Put(std::size_t command, std::string reply) {
    CHECK(!Has(command) && !reply.empty());
    if (command >= replies_.size()) replies_.resize(command + 1);
    ++count_;
    bytes_ += reply.size();
    replies_[command] = std::move(reply);
    charge_.Set(bytes_ + replies_.capacity() * sizeof(std::string));
  }
  void Refuse(const Pipeline& pipeline, std::size_t command, const Error& why) {
    std::string reply;
    pipeline.Refuse(command, why, reply);
    Put(command, std::move(reply));
  }
  // REQUIRES: Has(command).
  std::string Take(std::size_t command) {
    std::string reply = std::exchange(replies_[command], {});
    bytes_ -= reply.size();
    if (--count_ == 0) std::exchange(replies_, {});
    charge_.Set(bytes_ + replies_.capacity() * sizeof(std::string));
    return reply;
  }

 private:
  std::vector<std::string> replies_;  // by the index of the command; empty if there is none
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
  Charge charge_;
};

}  // namespace beachdb::service
