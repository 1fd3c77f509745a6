// RunIterator iterates over one sorted run, which is either a memtable or a sequence of tables, as
// an input to the merging iterator. It uses a variant instead of virtual functions, because a
// well-predicted branch is cheaper than an indirect call.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <variant>

#include "compaction/level_iterator.h"
#include "kv/iterator.h"
#include "memtable/memtable.h"
#include "read/level_run.h"

namespace beachdb {

class RunIterator {
  // Visit must be defined before its callers, because its return type is deduced.
  template <typename F>
  auto Visit(F f) {
    if (auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) [[likely]]
      return f(*disk);
    return f(*std::get_if<MemTable::Iterator>(&run_));
  }
  template <typename F>
  auto Visit(F f) const {
    if (const auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) [[likely]]
      return f(*disk);
    return f(*std::get_if<MemTable::Iterator>(&run_));
  }

 public:
  // Both constructors build the underlying iterator directly inside the variant, because it is
  // large and would be expensive to move.
  explicit RunIterator(const MemTable& table)
      : run_(std::in_place_type<MemTable::Iterator>, table) {}
  RunIterator(const LevelRun& run, ScanKind kind)
      : run_(std::in_place_type<LevelIterator<LevelRun>>, run, kind) {}

  bool Valid() const {
    return Visit([](const auto& it) { return it.Valid(); });
  }
  std::string_view user_key() const {
    return Visit([](const auto& it) { return it.user_key(); });
  }
  std::uint64_t trailer() const {
    return Visit([](const auto& it) { return it.trailer(); });
  }
  std::string_view value() const {
    return Visit([](const auto& it) { return it.value(); });
  }
  bool PrevKeepsValue() const {
    return Visit([](const auto& it) { return it.PrevKeepsValue(); });
  }
  Status status() const {
    return Visit([](const auto& it) { return it.status(); });
  }
  // Returns the iterator over tables, or nullptr if this run is a memtable.
  const LevelIterator<LevelRun>* disk() const {
    return std::get_if<LevelIterator<LevelRun>>(&run_);
  }
  LevelIterator<LevelRun>* disk() { return std::get_if<LevelIterator<LevelRun>>(&run_); }
  // Returns the iterator over the memtable, or nullptr if this run consists of tables.
  MemTable::Iterator* memory() { return std::get_if<MemTable::Iterator>(&run_); }
  // Returns true if every entry in the current table is older than `seqno`, the seqno of a range
  // tombstone. The caller may then skip the deleted entries with SkipTo or SkipBackTo. SkipTo moves
  // to the first entry at or after `end`, and SkipBackTo moves to the last entry before `begin`.
  // Both stop early at a table that has entries newer than the tombstone (see level_iterator.h).
  bool MaySkip(Seqno seqno) const { return disk() != nullptr && disk()->TableIsOlderThan(seqno); }
  void SkipTo(std::string_view end, Seqno seqno) { disk()->SkipTo(end, seqno); }
  void SkipBackTo(std::string_view begin, Seqno seqno) { disk()->SkipBackTo(begin, seqno); }
  void Locate(std::string_view key, std::uint64_t trailer) {
    if (auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) disk->Locate(key, trailer);
  }
  void LocateForPrev(std::string_view key, std::uint64_t trailer) {
    if (auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) disk->LocateForPrev(key, trailer);
  }
  void Approach() {
    if (auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) disk->Approach();
  }
  void Aim(std::string_view key) {
    if (auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) disk->Aim(key);
  }
  void AimForPrev(std::string_view key) {
    if (auto* disk = std::get_if<LevelIterator<LevelRun>>(&run_)) disk->AimForPrev(key);
  }
  void SeekToFirst() {
    Visit([](auto& it) { it.SeekToFirst(); });
  }
  void SeekToLast() {
    Visit([](auto& it) { it.SeekToLast(); });
  }
  void Seek(std::string_view key, std::uint64_t trailer) {
    Visit([&](auto& it) { it.Seek(key, trailer); });
  }
  void SeekForPrev(std::string_view key, std::uint64_t trailer) {
    Visit([&](auto& it) { it.SeekForPrev(key, trailer); });
  }
  void Next() {
    Visit([](auto& it) { it.Next(); });
  }
  void Prev() {
    Visit([](auto& it) { it.Prev(); });
  }

 private:
  std::variant<MemTable::Iterator, LevelIterator<LevelRun>> run_;
};

static_assert(EntryIterator<RunIterator>);

}  // namespace beachdb
