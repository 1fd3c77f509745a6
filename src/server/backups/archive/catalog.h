// Finds the logs of an archive, and the bases and segments of a log. survey.h builds on this file
// to tell the gaps, the events and the times that can be restored.
//
// Nothing is cached, so every call sends requests. No call keeps more than one page of the names
// of segments, pieces or events.
//
// Errors: an object that does not exist is nullopt. kCorruption and kNotSupported name the object
// that is damaged or too new. All other errors are those of the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/base_record.h"
#include "archive/log_description.h"
#include "archive/names.h"
#include "archive/segment.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// The number of names that one request of S3 can return.
inline constexpr std::size_t kListPageNames = 1000;

// Returns the objects below a folder one by one, in the order of their names. The caller may
// delete the objects that it has seen. The class is not thread-safe.
class ObjectLister {
 public:
  // The listing starts after the name `after`.
  ObjectLister(objects::ObjectStore& store, std::string folder, std::string after = {},
               std::size_t page_names = kListPageNames);

  // Returns nullopt at the end.
  Result<std::optional<objects::ObjectInfo>> Next();

 private:
  objects::ObjectStore& store_;
  std::string folder_;
  std::string after_;
  std::size_t page_names_;
  std::vector<objects::ObjectInfo> page_;
  std::size_t next_ = 0;
  bool is_last_page_ = false;
};

// Returns the logs that have a description, in ascending order.
Result<std::vector<LogId>> ListLogs(objects::ObjectStore& store);
// Returns the logs that have a description, or any other object than an age list or a run.
Result<std::set<LogId>> FindAllLogs(objects::ObjectStore& store);

// The numbers of the records of a log's bases, in ascending order.
struct BaseNumbers {
  // Returns 0 if there is no base.
  std::uint64_t newest() const { return usable.empty() ? 0 : usable.back(); }

  std::vector<std::uint64_t> usable;   // the consecutive numbers that end with the newest one
  std::vector<std::uint64_t> ignored;  // the numbers before a missing number
};

// Reads one log. The class is thread-safe and cheap to copy, and the store must outlive it.
class LogCatalog {
 public:
  LogCatalog(objects::ObjectStore& store, LogId log, std::size_t page_names = kListPageNames)
      : store_(&store), log_(log), page_names_(page_names) {}

  objects::ObjectStore& store() const { return *store_; }
  LogId log() const { return log_; }

  Result<std::optional<LogDescription>> ReadDescription() const;

  Result<BaseNumbers> ListBases() const;
  Result<std::optional<BaseRecord>> ReadBase(std::uint64_t number) const;
  // Returns the record with the highest number, or nullopt if the log has no base.
  Result<std::optional<BaseRecord>> NewestBase() const;

  // Returns the header of the segment that follows the position `after`, with one small request.
  Result<std::optional<SegmentHeader>> ReadHeader(std::uint64_t after) const;
  // Returns the greatest `after` in [from, to] that names a segment. This takes one request if the
  // range holds less than a page of names, and otherwise a logarithmic number of requests.
  Result<std::optional<std::uint64_t>> LastSegment(std::uint64_t from,
                                                   std::uint64_t to = UINT64_MAX) const;
  // Returns the header of the head, or nullopt if no segment has an `after` of at least `from`.
  // Pass the `after` of the last known head, or the `segment` of the newest base, or else 0.
  Result<std::optional<SegmentHeader>> Head(std::uint64_t from) const;
  // Returns the header of the segment with after < position <= last, which may be a gap.
  Result<std::optional<SegmentHeader>> Covering(std::uint64_t position) const;

  // Lists the objects in the folder of segments, starting with the name for the position `from`.
  ObjectLister Segments(std::uint64_t from) const;
  // Lists the objects in the folder of events, oldest first.
  ObjectLister Events() const;

 private:
  objects::ObjectStore* store_;
  LogId log_;
  std::size_t page_names_;
};

}  // namespace beachdb::archive
