#include "scan.h"

#include <algorithm>
#include <new>
#include <string_view>
#include <utility>

#include "bytes.h"
#include "errors.h"

namespace beachdb::python {
namespace {

// A fill ends when it reaches one of these limits.
constexpr std::size_t kFillRecordsMax = 4096;
constexpr std::size_t kFillBytesMax = 128u << 10;

}  // namespace

Scan::Scan(std::shared_ptr<Connection> owner, Iterator iterator, const ScanPlan& plan,
           std::shared_ptr<std::mutex> transaction_mutex)
    : Dependent(std::move(owner)),
      output_(plan.output),
      order_(plan.order),
      space_size_(plan.space_size),
      transaction_mutex_(std::move(transaction_mutex)),
      remaining_(plan.limit) {
  if (plan.limit == 0) return;
  iterator_ = std::move(iterator);
  if (output_ == ScanOutput::kKeys) iterator_->SkipValues();
}

Scan::~Scan() {
  if (transaction_mutex_ != nullptr && connection()->inherited()) {
    Abandon(std::move(iterator_));
  } else {
    DestroyIterator();
  }
}

std::unique_lock<std::mutex> Scan::LockTransaction() const {
  if (transaction_mutex_ == nullptr) return {};
  return std::unique_lock(*transaction_mutex_);
}

void Scan::DestroyIterator() {
  if (!iterator_.has_value()) return;
  const std::unique_lock lock = LockTransaction();
  iterator_.reset();
}

nanobind::object Scan::Next() {
  if (!HasRecord()) return {};
  const Sizes sizes = records_[next_record_];
  const char* start = buffer_.data() + next_offset_;
  nanobind::object key;
  nanobind::object value;
  if (output_ != ScanOutput::kValues) key = NewBytes({start, sizes.key});
  if (output_ != ScanOutput::kKeys) value = NewBytes({start + sizes.key, sizes.value});
  ++next_record_;
  next_offset_ += std::size_t{sizes.key} + sizes.value;
  if (output_ == ScanOutput::kKeys) return key;
  if (output_ == ScanOutput::kValues) return value;
  nanobind::object pair = Owned(PyTuple_New(2));
  PyTuple_SET_ITEM(pair.ptr(), 0, key.release().ptr());
  PyTuple_SET_ITEM(pair.ptr(), 1, value.release().ptr());
  // A pair of bytes cannot be part of a cycle, so the garbage collector need not visit it.
  PyObject_GC_UnTrack(pair.ptr());
  return pair;
}

std::uint64_t Scan::Count() {
  std::uint64_t count = 0;
  while (HasRecord()) {
    count += records_.size() - next_record_;
    next_record_ = records_.size();
  }
  return count;
}

bool Scan::HasRecord() {
  for (;;) {
    connection()->CheckOpen();
    if (closed_) RaiseClosed("the iterator is closed: start a new scan");
    if (!fills_.idle()) [[unlikely]] {
      if (!fills_.WaitUntilIdle()) RaiseClosed("a daemon thread was using the iterator at exit");
      continue;
    }
    if (next_record_ < records_.size()) [[likely]]
      return true;
    if (!iterator_.has_value()) {
      Release();
      Check(Status(status_));
      return false;
    }
    FillWithoutGil();
    // Callers such as list() run no Python code, so they would not notice Ctrl-C themselves.
    if (PyErr_CheckSignals() != 0) throw nanobind::python_error();
  }
}

void Scan::FillWithoutGil() {
  const CallCount::Scope fill(fills_);
  try {
    connection()->Call([this](Db&) { Fill(); });
  } catch (const std::bad_alloc&) {
    // The scan cannot continue, because it would skip the record that it failed to copy.
    closed_ = true;
    Release();
    throw;
  }
}

void Scan::Step() {
  const bool forward = order_ == ScanOrder::kForward;
  if (positioned_) {
    forward ? iterator_->Next() : iterator_->Prev();
  } else {
    forward ? iterator_->SeekToFirst() : iterator_->SeekToLast();
    positioned_ = true;
  }
}

void Scan::Fill() {
  const std::unique_lock lock = LockTransaction();
  buffer_.clear();
  records_.clear();
  next_record_ = next_offset_ = 0;
  while (records_.size() < fill_records_ && buffer_.size() < kFillBytesMax) {
    Step();
    if (!iterator_->Valid()) {
      status_ = iterator_->status();
      remaining_ = 0;
      break;
    }
    if (output_ != ScanOutput::kKeys && iterator_->marked()) {
      status_ = MarkedValueError(iterator_->key());
      remaining_ = 0;
      break;
    }
    const std::string_view key =
        output_ == ScanOutput::kValues ? "" : iterator_->key().substr(space_size_);
    const std::string_view value = output_ == ScanOutput::kKeys ? "" : iterator_->value();
    buffer_.append(key).append(value);
    records_.push_back(
        {static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.size())});
    if (--remaining_ == 0) break;
  }
  if (remaining_ == 0) iterator_.reset();
  fill_records_ = std::min(2 * fill_records_, kFillRecordsMax);
}

void Scan::Close() {
  closed_ = true;
  if (!connection()->inherited() && fills_.WaitUntilIdle()) Release();
}

void Scan::Release() {
  DestroyIterator();
  std::string().swap(buffer_);
  records_.clear();
}

}  // namespace beachdb::python
