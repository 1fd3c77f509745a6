#include "archive/catalog.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::archive {
namespace {

// A longer text object is read only in part, and therefore counts as damaged.
constexpr std::size_t kDescriptionBytesMax = 64u << 10;
constexpr std::size_t kBaseRecordBytesMax = 256u << 20;
// If a store has let one segment replace another, the segment that covers a position need not be
// the last one that begins before it. A search looks at this many.
constexpr int kOverlappingSegmentsMax = 3;

// Returns a name after which a listing of the segments starts with the one for `from`.
std::string NameBeforeSegment(LogId log, std::uint64_t from) {
  return from == 0 ? std::string() : SegmentName(log, from - 1);
}

struct SegmentPage {
  std::optional<std::uint64_t> last;
  bool has_more = false;
};

// Lists up to a page of the segments in [from, to], and returns the last of them.
Result<SegmentPage> ReadSegmentPage(const LogCatalog& catalog, std::size_t page_names,
                                    std::uint64_t from, std::uint64_t to) {
  ObjectLister lister = catalog.Segments(from);
  SegmentPage page;
  // Foreign names count too, so that they cost no second request unless they fill the page.
  for (std::size_t names = 0; names < page_names || !page.last; ++names) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return page;
    const std::optional<std::uint64_t> after = ParseSegmentName(catalog.log(), object->name);
    if (!after) continue;
    if (*after > to) return page;
    page.last = after;
  }
  page.has_more = *page.last < to;
  return page;
}

}  // namespace

ObjectLister::ObjectLister(objects::ObjectStore& store, std::string folder, std::string after,
                           std::size_t page_names)
    : store_(store),
      folder_(std::move(folder)),
      after_(std::move(after)),
      page_names_(page_names) {}

Result<std::optional<objects::ObjectInfo>> ObjectLister::Next() {
  if (next_ == page_.size() && !is_last_page_) {
    ASSIGN_OR_RETURN(page_, store_.List(folder_, after_, page_names_));
    next_ = 0;
    is_last_page_ = page_.size() < page_names_;
    if (!page_.empty()) after_ = page_.back().name;
  }
  if (next_ == page_.size()) return std::optional<objects::ObjectInfo>();
  return std::optional(std::move(page_[next_++]));
}

Result<std::vector<LogId>> ListLogs(objects::ObjectStore& store) {
  ObjectLister lister(store, std::string(kLogsFolder));
  std::vector<LogId> logs;
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    if (const std::optional<LogId> log = ParseDescriptionName(object->name)) logs.push_back(*log);
  }
  std::sort(logs.begin(), logs.end());
  return logs;
}

Result<std::set<LogId>> FindAllLogs(objects::ObjectStore& store) {
  constexpr std::size_t kFirstNames = 100;
  ASSIGN_OR_RETURN(const std::vector<LogId> described, ListLogs(store));
  std::set<LogId> logs(described.begin(), described.end());
  // The search skips the rest of each folder after its first page.
  for (std::string after;;) {
    ASSIGN_OR_RETURN(const std::vector<objects::ObjectInfo> page,
                     store.List("", after, kFirstNames));
    for (const objects::ObjectInfo& object : page) {
      const std::string_view name = object.name;
      const std::optional<LogId> log = ParseLogText(name.substr(0, name.find('/')));
      // Older releases leave the age lists or the runs of a log that they remove.
      if (log && IsObjectOfLog(*log, name) && !ParseAgeListName(*log, name) &&
          !ParseRunName(*log, name))
        logs.insert(*log);
    }
    if (page.size() < kFirstNames) return logs;
    const std::string& last = page.back().name;
    const std::size_t slash = last.find('/');
    // "0" is the character after "/".
    after = slash == std::string::npos ? last : last.substr(0, slash) + "0";
  }
}

Result<std::optional<LogDescription>> LogCatalog::ReadDescription() const {
  const std::string name = DescriptionName(log_);
  ASSIGN_OR_RETURN(const std::optional<std::string> text, store_->Read(name, kDescriptionBytesMax));
  if (!text) return std::optional<LogDescription>();
  Result<LogDescription> description = DecodeLogDescription(*text);
  if (description.ok() && description->id == log_) return std::optional(*std::move(description));
  if (!description.ok() && description.error().code() != Code::kCorruption)
    return description.error().WithContext(name + ": ");
  const std::string damage = description.ok() ? "it describes the log " + LogText(description->id)
                                              : description.error().message();
  return Error(Code::kCorruption,
               name + ": " + damage +
                   ": delete that object, which no restore needs and its writer creates again");
}

Result<BaseNumbers> LogCatalog::ListBases() const {
  ObjectLister lister(*store_, BasesFolder(log_), {}, page_names_);
  BaseNumbers numbers;
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return numbers;
    const std::optional<std::uint64_t> number = ParseBaseName(log_, object->name);
    if (!number) continue;
    if (!numbers.usable.empty() && numbers.usable.back() + 1 != *number) {
      numbers.ignored.insert(numbers.ignored.end(), numbers.usable.begin(), numbers.usable.end());
      numbers.usable.clear();
    }
    numbers.usable.push_back(*number);
  }
}

Result<std::optional<BaseRecord>> LogCatalog::ReadBase(std::uint64_t number) const {
  const std::string name = BaseName(log_, number);
  ASSIGN_OR_RETURN(const std::optional<std::string> text, store_->Read(name, kBaseRecordBytesMax));
  if (!text) return std::optional<BaseRecord>();
  ASSIGN_OR_RETURN(BaseRecord record, DecodeBaseRecord(*text).WithContext(name + ": "));
  if (record.log != log_ || record.number != number) {
    return Error(Code::kCorruption,
                 name + ": its text says that it is " + BaseName(record.log, record.number));
  }
  return std::optional(std::move(record));
}

Result<std::optional<BaseRecord>> LogCatalog::NewestBase() const {
  // A record can be pruned after the listing, but only if a newer one has been created since.
  for (std::uint64_t vanished = 0;;) {
    ASSIGN_OR_RETURN(const BaseNumbers numbers, ListBases());
    if (numbers.usable.empty()) return std::optional<BaseRecord>();
    const std::uint64_t newest = numbers.usable.back();
    if (newest == vanished) {
      return Error(Code::kIoError,
                   BaseName(log_, newest) + ": the store lists this object, but cannot find it");
    }
    ASSIGN_OR_RETURN(std::optional<BaseRecord> record, ReadBase(newest));
    if (record) return record;
    vanished = newest;
  }
}

Result<std::optional<SegmentHeader>> LogCatalog::ReadHeader(std::uint64_t after) const {
  const std::string name = SegmentName(log_, after);
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes, store_->Read(name, kSegmentHeaderBytes));
  if (!bytes) return std::optional<SegmentHeader>();
  ASSIGN_OR_RETURN(const SegmentHeader header,
                   DecodeSegmentHeader(*bytes).WithContext(name + ": "));
  RETURN_IF_ERROR(CheckSegmentPlace(header, log_, after).WithContext(name + ": "));
  return std::optional(header);
}

Result<std::optional<std::uint64_t>> LogCatalog::LastSegment(std::uint64_t from,
                                                             std::uint64_t to) const {
  // A store lists only forwards. The search doubles its distance from the start while it finds
  // full pages, and halves the remaining range after an empty one.
  const std::uint64_t start = from;
  std::optional<std::uint64_t> last;
  for (std::uint64_t probe = from; from <= to;) {
    ASSIGN_OR_RETURN(const SegmentPage page, ReadSegmentPage(*this, page_names_, probe, to));
    if (page.last) {
      last = page.last;
      if (!page.has_more) break;
      from = *last + 1;
    } else {
      if (probe == from) break;
      to = probe - 1;
    }
    probe = from + std::min(from - start, (to - from) / 2);
  }
  return last;
}

Result<std::optional<SegmentHeader>> LogCatalog::Head(std::uint64_t from) const {
  // A segment can be pruned after the listing, but only if it is no longer the head.
  for (std::optional<std::uint64_t> vanished;;) {
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> after, LastSegment(from));
    if (!after) return std::optional<SegmentHeader>();
    if (after == vanished) {
      return Error(Code::kIoError,
                   SegmentName(log_, *after) + ": the store lists this object, but cannot find it");
    }
    ASSIGN_OR_RETURN(const std::optional<SegmentHeader> header, ReadHeader(*after));
    if (header) return header;
    vanished = after;
  }
}

Result<std::optional<SegmentHeader>> LogCatalog::Covering(std::uint64_t position) const {
  // The search looks backwards from `end`, in windows of growing width.
  std::uint64_t end = position;
  std::uint64_t width = page_names_;
  for (int headers = 0; end > 0 && headers < kOverlappingSegmentsMax;) {
    const std::uint64_t begin = end - std::min(end, width);
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> after, LastSegment(begin, end - 1));
    if (!after) {
      end = begin;
      width = std::min<std::uint64_t>(width, UINT64_MAX / 32) * 32;
      continue;
    }
    ASSIGN_OR_RETURN(const std::optional<SegmentHeader> header, ReadHeader(*after));
    if (header && header->last.position >= position) return header;
    end = *after;
    ++headers;
  }
  return std::optional<SegmentHeader>();
}

ObjectLister LogCatalog::Segments(std::uint64_t from) const {
  return {*store_, SegmentsFolder(log_), NameBeforeSegment(log_, from), page_names_};
}

ObjectLister LogCatalog::Events() const { return {*store_, EventsFolder(log_), {}, page_names_}; }

}  // namespace beachdb::archive
