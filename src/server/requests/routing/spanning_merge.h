// Merges the shards' pages of one key range into a single sequence in key order.
//
// Each shard reports the key at which its page has stopped. The merge releases only the items
// before the earliest of those keys, so no shard can later supply an item that belongs before them.
// A shard is asked again only when all but its latest page have been released. The merge therefore
// holds at most two pages for each shard.
//
// The positions are keys, so the children of a shard that splits continue where it has stopped.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/client.h"
#include "server_base/slots.h"
#include "service/keyspace.h"

namespace beachdb::service {

class PageMerge {
 public:
  // `shards` are the disjoint slots of the shards to read.
  PageMerge(const KeyRange& range, ScanOrder order, const std::vector<cluster::SlotRange>& shards);

  // Returns the keys that the shard with these slots should read in this round, or null if it need
  // not. The result is valid until the next call of any function. REQUIRES: `slots` lies within one
  // of the constructor's shards, or outside all of them.
  const KeyRange* RangeFor(cluster::SlotRange slots);
  // Adds the reply to RangeFor. An item is a key, or an array that begins with its key. `next` is
  // the first key that the shard has not examined. Returns false if an item has no key.
  bool AddPage(cluster::SlotRange slots, std::vector<Answer> items,
               const std::optional<std::string>& next);
  // Call this after all pages of a round, and before the functions below.
  void EndRound();

  // Removes and returns the next item, or returns nullopt if that needs another round or the merge
  // is finished.
  std::optional<Answer> Take();
  // Returns the range of the keys that Take has not passed, or nullopt if the merge is finished.
  std::optional<KeyRange> Rest() const;
  // Returns the approximate memory of the items that the merge holds.
  std::size_t bytes() const { return bytes_; }

 private:
  struct Progress {
    cluster::SlotRange slots;
    std::optional<KeyRange> rest;  // nullopt once the shard has reached the end
    // The bound of `rest` before the latest page, or nullopt before the first page.
    std::optional<std::string> page_bound = {};
  };

  // Returns the progress of these slots, after dividing that of their former shard if necessary.
  Progress* ProgressOf(cluster::SlotRange slots);
  // The bound of a range is the end at which the scan enters it.
  const std::string& BoundOf(const KeyRange& range) const {
    return is_forward_ ? range.from : range.to;
  }
  bool Precedes(const std::string& a, const std::string& b) const {
    return is_forward_ ? a < b : a > b;
  }
  // Returns the part of the range that begins with `key` in the order of the scan.
  KeyRange StartingAt(const std::string& key) const;

  const KeyRange range_;
  const bool is_forward_;
  std::map<cluster::Slot, Progress> progress_;  // by the last slot
  std::optional<KeyRange> unread_;              // the widest `rest` after the latest round
  std::map<std::string, Answer> items_;
  std::size_t bytes_ = 0;
};

}  // namespace beachdb::service
