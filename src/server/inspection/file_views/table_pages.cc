#include "file_views/table_pages.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "file_views/shown_value.h"
#include "file_views/table_life.h"
#include "format/dump_line.h"
#include "format/file_header.h"
#include "sstable/table_dump.h"
#include "sstable/table_format.h"

namespace beachdb {
namespace {

// This limits both the size of one block and the stored size of one page of blocks.
constexpr std::uint64_t kBlockBytesMax = 16u << 20;
constexpr std::size_t kValueBytesShown = 256;
constexpr std::string_view kBlockWord = "block ";

const DumpLine::Value* FieldOf(const DumpLine& line, std::string_view name) {
  for (const DumpLine::Value& value : line.values()) {
    if (value.name == name) return &value;
  }
  return nullptr;
}

std::uint64_t NumberOf(const DumpLine& line, std::string_view name) {
  const DumpLine::Value* value = FieldOf(line, name);
  return value != nullptr ? value->number : 0;
}

std::string_view TextOf(const DumpLine& line, std::string_view name) {
  const DumpLine::Value* value = FieldOf(line, name);
  if (value == nullptr) return {};
  return value->kind == DumpLine::Kind::kBytes ? value->bytes : value->text;
}

void AddField(JsonObject& json, const DumpLine::Value& value) {
  if (value.kind == DumpLine::Kind::kInteger) {
    json.Add(value.name, value.number);
  } else if (value.kind == DumpLine::Kind::kBytes) {
    json.Add(value.name, CutBytes(value.bytes, kValueBytesShown));
  } else {
    json.Bytes(value.name, value.text);
  }
}

// Returns the options of a dump that reads the data blocks in [first, end).
TableDumpOptions OptionsForBlocks(std::uint64_t first, std::uint64_t end) {
  TableDumpOptions options;
  options.first_block = static_cast<std::uint32_t>(std::min<std::uint64_t>(first, UINT32_MAX));
  options.end_block = static_cast<std::uint32_t>(std::min<std::uint64_t>(end, UINT32_MAX));
  options.block_bytes_max = kBlockBytesMax;
  return options;
}

TableDumpOptions OptionsForPart(const TablePart& part) {
  if (part.kind != TablePart::Kind::kData) return OptionsForBlocks(0, 0);
  return OptionsForBlocks(part.block, std::uint64_t{part.block} + 1);
}

// Returns the index of the data block that a "problem" line is about, if it is about one.
std::optional<std::uint32_t> DamagedBlock(const DumpLine& line) {
  const std::string_view where = TextOf(line, "where");
  if (line.label() != "problem" || !where.starts_with(kBlockWord)) return std::nullopt;
  const Result<TablePart> part = ParseTablePart(where.substr(kBlockWord.size()));
  return part.ok() ? std::optional(part->block) : std::nullopt;
}

std::string TooLargeText() {
  return "the block is larger than " + FormatBytes(kBlockBytesMax) + ": read it with sst_dump";
}

// Selects one page from a sequence of items that is always produced from its start.
class PageWindow {
 public:
  explicit PageWindow(PageRange range) : first_(range.first), page_(range.limit) {}

  // Counts the next item, and returns true if the caller must add it to page().
  bool Wants() { return seen_++ >= first_ && !page_.full(); }
  JsonPage& page() { return page_; }
  std::uint64_t seen() const { return seen_; }
  std::string Reply(std::string_view name, const std::optional<std::string>& problem) const {
    const std::uint64_t end = first_ + page_.size();
    return JsonObject()
        .Raw("problem", JsonTextOrNull(problem))
        .Raw("next", end < seen_ ? JsonQuote(std::to_string(end)) : "null")
        .Raw(name, page_.Array())
        .Text();
  }

 private:
  std::uint64_t first_;
  std::uint64_t seen_ = 0;
  JsonPage page_;
};

class SummaryBuilder {
 public:
  void Take(const DumpLine& line) {
    if (line.label() == "file") TakeFileSize(NumberOf(line, "bytes"));
    if (line.label() == "footer") TakeParts(line);
    if (line.label() == "property") TakeProperty(line.values().front());
    if (line.label() != "problem" || problems_.full()) return;
    problems_.Add(JsonObject()
                      .Add("where", TextOf(line, "where"))
                      .Add("offset", NumberOf(line, "offset"))
                      .Add("message", TextOf(line, "message"))
                      .Text());
  }

  void AddTo(JsonObject& json) const {
    std::vector<std::string> parts;
    parts.reserve(parts_.size());
    for (const auto& [offset, part] : parts_) parts.push_back(part);
    json.Raw("origin",
             origin_.empty() ? "null" : JsonText(OriginText(origin_, job_, level_, inputs_)))
        .Raw("properties", properties_.Text())
        .Raw("parts", JsonArray(parts))
        .Raw("problems", problems_.Array());
  }

 private:
  void AddPart(std::string_view name, std::uint64_t offset, std::uint64_t bytes) {
    if (bytes == 0) return;
    parts_[offset] =
        JsonObject().Add("part", name).Add("offset", offset).Add("bytes", bytes).Text();
  }

  void TakeFileSize(std::uint64_t size) {
    if (size >= kFileHeaderSize) AddPart("header", 0, kFileHeaderSize);
    if (size >= kFileHeaderSize + kFooterSize) AddPart("footer", size - kFooterSize, kFooterSize);
  }

  // The footer's line has the fields NAME_offset and NAME_bytes for each part.
  void TakeParts(const DumpLine& footer) {
    constexpr std::string_view kSuffix = "_offset";
    for (const DumpLine::Value& value : footer.values()) {
      if (!value.name.ends_with(kSuffix)) continue;
      const std::string name(value.name.substr(0, value.name.size() - kSuffix.size()));
      AddPart(name, value.number, NumberOf(footer, name + "_bytes"));
    }
  }

  void TakeProperty(const DumpLine::Value& value) {
    if (value.name == "job_input") return inputs_.push_back(value.number);
    if (value.name == "job_origin") origin_ = value.text;
    if (value.name == "job_id") job_ = value.number;
    if (value.name == "job_output_level") level_ = static_cast<int>(value.number);
    if (value.name == "value_table") level_ = -1;
    AddField(properties_, value);
  }

  JsonObject properties_;
  std::map<std::uint64_t, std::string> parts_;  // by offset
  JsonPage problems_{100};
  std::string origin_;
  std::uint64_t job_ = 0;
  int level_ = 0;
  std::vector<std::uint64_t> inputs_;
};

// Builds a page of blocks from two dumps. The first reads only the index, which decides where the
// page ends. The second reads the blocks of the page.
class BlockPage {
 public:
  explicit BlockPage(PageRange range) : first_(range.first), end_(range.first + range.limit) {}

  TableDumpOptions options() const { return OptionsForBlocks(first_, end_); }

  void TakeIndexLine(const DumpLine& line) {
    if (line.label() == "search" || TextOf(line, "where").starts_with("index")) has_index_ = false;
    if (line.label() != "separator") return;
    const std::uint64_t index = NumberOf(line, "block");
    total_ = index + 1;
    if (index < first_ || index >= end_) return;
    Block& block = blocks_[index];
    block.offset = NumberOf(line, "offset");
    block.stored_bytes = NumberOf(line, "stored_bytes");
    block.separator = CutBytes(TextOf(line, "key"), kValueBytesShown);
    bytes_ += block.stored_bytes;
    if (bytes_ >= kBlockBytesMax) end_ = index + 1;
  }

  void TakeBlockLine(const DumpLine& line) {
    if (line.label() == "block") {
      JsonObject& json = Begin(NumberOf(line, "index"), line, "ok");
      for (const DumpLine::Value& value : line.values()) {
        if (value.name != "index" && value.name != "offset" && value.name != "stored_bytes")
          AddField(json, value);
      }
    } else if (line.label() == "skipped") {
      Begin(NumberOf(line, "block"), line, "too large").Add("problem", TooLargeText());
    } else if (const std::optional<std::uint32_t> index = DamagedBlock(line)) {
      Begin(*index, line, "damaged").Add("problem", TextOf(line, "message"));
    }
  }

  std::string Reply() const {
    std::vector<std::string> blocks;
    for (const auto& [index, block] : blocks_) {
      if (block.was_read) blocks.push_back(block.json.Text());
    }
    const bool more = has_index_ ? end_ < total_ : blocks_.contains(end_ - 1);
    return JsonObject()
        .Raw("total", has_index_ ? std::to_string(total_) : "null")
        .Raw("next", more ? JsonQuote(std::to_string(end_)) : "null")
        .Raw("blocks", JsonArray(blocks))
        .Text();
  }

 private:
  struct Block {
    std::uint64_t offset = 0;
    std::uint64_t stored_bytes = 0;
    std::string separator;
    bool was_read = false;
    JsonObject json;
  };

  // Starts the description of a block with the fields that all states have.
  JsonObject& Begin(std::uint64_t index, const DumpLine& line, std::string_view state) {
    Block& block = blocks_[index];
    block.was_read = true;
    block.json = {};
    return block.json.Add("index", index)
        .Add("offset", std::max(block.offset, NumberOf(line, "offset")))
        .Add("stored_bytes", std::max(block.stored_bytes, NumberOf(line, "stored_bytes")))
        .Add("separator", block.separator)
        .Add("state", state);
  }

  std::uint64_t first_;
  std::uint64_t end_;
  std::uint64_t total_ = 0;
  std::uint64_t bytes_ = 0;
  bool has_index_ = true;
  std::map<std::uint64_t, Block> blocks_;
};

Result<bool> HasEntryOfUser(File& file, const TablePart& part) {
  TableDumpOptions options = OptionsForPart(part);
  options.entries = true;
  bool has_user = false;
  RETURN_IF_ERROR(DumpTable(file, options, [&](const DumpLine& line) {
    has_user =
        has_user || (FieldOf(line, "seqno") != nullptr && IsHiddenRecord(TextOf(line, "key")));
  }));
  return has_user;
}

std::string EntryJson(const DumpLine& line) {
  const bool is_range = FieldOf(line, "begin") != nullptr;
  const DumpLine::Value* value = FieldOf(line, is_range ? "end" : "value");
  const auto shown = [&] {
    return JsonText(CutBytes(ShownValue(TextOf(line, "key"), value->bytes), kValueBytesShown));
  };
  JsonObject json;
  json.Add("kind", line.label())
      .Add("key", TextOf(line, is_range ? "begin" : "key"))
      .Raw("value", value != nullptr ? shown() : "null");
  // A reference has no value, but states the size of the one that it stands for.
  if (FieldOf(line, "value_bytes") == nullptr)
    json.Add("value_bytes", value != nullptr ? value->bytes.size() : 0);
  for (const DumpLine::Value& field : line.values()) {
    if (field.kind == DumpLine::Kind::kInteger && field.name != "block") AddField(json, field);
  }
  return json.Text();
}

Error NoSuchPart(std::string_view part) {
  return {Code::kInvalidArgument, "the table has no block or part named " + EscapeBytes(part)};
}

}  // namespace

Status AddTableSummary(File& file, JsonObject& json) {
  SummaryBuilder summary;
  RETURN_IF_ERROR(
      DumpTable(file, OptionsForBlocks(0, 0), [&](const DumpLine& line) { summary.Take(line); }));
  summary.AddTo(json);
  return OkStatus();
}

Result<std::string> TableBlocksJson(File& file, PageRange range) {
  BlockPage page(range);
  TableDumpOptions index = OptionsForBlocks(0, 0);
  index.index = true;
  RETURN_IF_ERROR(DumpTable(file, index, [&](const DumpLine& line) { page.TakeIndexLine(line); }));
  RETURN_IF_ERROR(
      DumpTable(file, page.options(), [&](const DumpLine& line) { page.TakeBlockLine(line); }));
  return page.Reply();
}

Result<std::string> TableEntriesJson(File& file, std::string_view block, PageRange range) {
  ASSIGN_OR_RETURN(const TablePart part, ParseTablePart(block));
  const bool ranges = part.kind == TablePart::Kind::kRanges;
  TableDumpOptions options = OptionsForPart(part);
  options.entries = true;
  PageWindow window(range);
  std::optional<std::string> problem;
  RETURN_IF_ERROR(DumpTable(file, options, [&](const DumpLine& line) {
    if (line.label() == "skipped") problem = TooLargeText();
    if (ranges ? TextOf(line, "where").starts_with("range") : DamagedBlock(line).has_value())
      problem = TextOf(line, "message");
    const bool is_entry =
        FieldOf(line, "seqno") != nullptr && FieldOf(line, ranges ? "begin" : "key") != nullptr;
    if (is_entry && window.Wants()) window.page().Add(EntryJson(line));
  }));
  if (!ranges && !problem && window.seen() == 0) return NoSuchPart(block);
  return window.Reply("entries", problem);
}

Result<std::string> TableBytesJson(File& file, std::string_view part, PageRange range) {
  ASSIGN_OR_RETURN(const TablePart parsed, ParseTablePart(part));
  TableDumpOptions options = OptionsForPart(parsed);
  options.hex = parsed;
  PageWindow window(range);
  if (parsed.kind == TablePart::Kind::kData) {
    ASSIGN_OR_RETURN(const bool has_user, HasEntryOfUser(file, parsed));
    if (has_user)
      return window.Reply("lines", "the block has password hashes: read it with sst_dump");
  }
  std::string_view section = "stored";
  std::optional<std::uint64_t> begin;             // the offset of the part
  std::map<std::uint64_t, std::string> problems;  // by offset
  std::optional<std::string> problem;
  const Result<std::uint64_t> dumped = DumpTable(file, options, [&](const DumpLine& line) {
    if (line.label() == "skipped") problem = TooLargeText();
    if (line.label() == "problem")
      problems.emplace(NumberOf(line, "offset"), TextOf(line, "message"));
    if (line.label() == "contents") section = "contents";
    if (line.label() != "hex") return;
    if (!begin) begin = NumberOf(line, "offset");
    if (!window.Wants()) return;
    window.page().Add(JsonObject()
                          .Add("section", section)
                          .Add("offset", NumberOf(line, "offset"))
                          .Add("hex", TextOf(line, "hex"))
                          .Add("repeat", std::max<std::uint64_t>(NumberOf(line, "times"), 1))
                          .Bytes("meaning", TextOf(line, "meaning"))
                          .Text());
  });
  // DumpTable returns kInvalidArgument if it has shown no bytes, which is handled below.
  if (!dumped.ok() && dumped.error().code() != Code::kInvalidArgument) return dumped.error();
  if (!begin && !problem) return NoSuchPart(part);
  if (begin && problems.contains(*begin)) problem = problems.at(*begin);
  return window.Reply("lines", problem);
}

}  // namespace beachdb
