#include "base/page_pool.h"

#include "base/huge_pages.h"

namespace beachdb {

PagePool::~PagePool() {
  MutexLock lock(mu_);
  for (char* page : kept_) GiveBackHugePage(page);
  if (!kept_.empty()) kept_changed_(-static_cast<std::int64_t>(kept_.size() * kHugePage));
}

char* PagePool::Take() {
  char* page = nullptr;
  {
    MutexLock lock(mu_);
    if (kept_.empty()) return TakeHugePage();
    page = kept_.back();
    kept_.pop_back();
  }
  kept_changed_(-static_cast<std::int64_t>(kHugePage));
  return page;
}

bool PagePool::HasKept() {
  MutexLock lock(mu_);
  return !kept_.empty();
}

void PagePool::GiveBack(char* page) {
  {
    MutexLock lock(mu_);
    if ((kept_.size() + 1) * kHugePage <= keep_max_) {
      kept_.push_back(page);
      page = nullptr;
    }
  }
  if (page != nullptr) {
    GiveBackHugePage(page);
  } else {
    kept_changed_(static_cast<std::int64_t>(kHugePage));
  }
}

}  // namespace beachdb
