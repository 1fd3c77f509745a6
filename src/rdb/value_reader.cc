#include "rdb/value_reader.h"

#include <bit>
#include <cmath>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/try.h"
#include "rdb/foreign_data.h"
#include "rdb/packed.h"
#include "rdb/stream_reader.h"
#include "rdb/template_hash.h"

namespace beachdb::rdb {
namespace {

Status ExpectModuleTag(Input& input, ModuleTag expected) {
  ASSIGN_OR_RETURN(const std::uint64_t tag, input.Length());
  if (tag == static_cast<std::uint64_t>(expected)) return OkStatus();
  return input.Damaged("the value of a module has other fields than its type requires");
}

Status AddModuleString(Input& input, RowBuilder& row) {
  RETURN_IF_ERROR(ExpectModuleTag(input, ModuleTag::kString));
  return input.AppendString(row.Start());
}

class JsonReader final : public ValueReader {
 public:
  explicit JsonReader(Input& input) : ValueReader(ValueType::kJson), input_(input) {}

 private:
  Status Read(RowBuilder& row) override {
    if (std::exchange(has_ended_, true)) return OkStatus();
    RETURN_IF_ERROR(AddModuleString(input_, row));
    return ExpectModuleTag(input_, ModuleTag::kEnd);
  }

  Input& input_;
  bool has_ended_ = false;
};

class BloomReader final : public ValueReader {
 public:
  explicit BloomReader(Input& input) : ValueReader(ValueType::kBloom), input_(input) {}

 private:
  Status Read(RowBuilder& row) override {
    if (has_ended_) return OkStatus();
    ASSIGN_OR_RETURN(const std::uint64_t tag, input_.Length());
    // A filter without its first row must not be omitted like an empty set.
    has_ended_ = tag == static_cast<std::uint64_t>(ModuleTag::kEnd) && has_row_;
    if (has_ended_) return OkStatus();
    const auto malformed = [&] { return input_.Damaged("a row of a Bloom filter is malformed"); };
    if (tag != static_cast<std::uint64_t>(ModuleTag::kUnsigned)) return malformed();
    ASSIGN_OR_RETURN(std::uint64_t strings, input_.Length());
    if (strings != 2 && strings != 3) return malformed();
    for (; strings > 0; --strings) RETURN_IF_ERROR(AddModuleString(input_, row));
    has_row_ = true;
    return OkStatus();
  }

  Input& input_;
  bool has_row_ = false;
  bool has_ended_ = false;
};

// Works like ValueReader::Open for Encoding::kModule. Two types are stored as values of modules
// (see format.h):
//
//   JSON document = kJsonModuleId, kString, string (the text), kEnd
//   Bloom filter  = kBloomModuleId, row*, kEnd
//   row           = kUnsigned, length (the number of strings), (kString, string)*
Result<std::unique_ptr<ValueReader>> OpenModuleValue(Input& input) {
  ASSIGN_OR_RETURN(const std::uint64_t id, input.Length());
  std::unique_ptr<ValueReader> reader;
  if (id == kJsonModuleId) reader = std::make_unique<JsonReader>(input);
  if (id == kBloomModuleId) reader = std::make_unique<BloomReader>(input);
  if (!reader) RETURN_IF_ERROR(SkipModuleValue(input, id));
  return reader;
}

// Says what the value consists of.
enum class Shape : std::uint8_t {
  kOneItem,      // one string, or one packed group of elements
  kCountedItems  // a count, followed by that many elements or packed groups
};

// Says where a hash stores the expiry time of each field. Zero or -1 means that there is none.
enum class FieldExpiry : std::uint8_t {
  kNone,
  kLengthBefore,  // The time is a length before the field.
  kOffsetBefore,  // The length is 1 plus the distance from the earliest time of the hash.
  kAfter,         // The time follows the value.
};

struct Layout {
  ValueType type;
  Shape shape;
  std::optional<Packing> packing = std::nullopt;
  FieldExpiry expiry = FieldExpiry::kNone;
};

std::optional<Layout> LayoutOf(Encoding encoding, const Input& input) {
  using enum ValueType;
  using enum Shape;
  if (input.is_valkey() && encoding >= Encoding::kValkeyHashWithTtls) {
    if (encoding != Encoding::kValkeyHashWithTtls) return std::nullopt;
    return Layout{kHash, kCountedItems, std::nullopt, FieldExpiry::kAfter};
  }
  switch (encoding) {
    case Encoding::kString:
      return Layout{kString, kOneItem};
    case Encoding::kList:
      return Layout{kList, kCountedItems};
    case Encoding::kListZiplist:
      return Layout{kList, kOneItem, Packing::kZiplist};
    case Encoding::kListOfZiplists:
      return Layout{kList, kCountedItems, Packing::kZiplist};
    case Encoding::kListOfListpacks:
      return Layout{kList, kCountedItems, Packing::kListpack};
    case Encoding::kSet:
      return Layout{kSet, kCountedItems};
    case Encoding::kSetIntset:
      return Layout{kSet, kOneItem, Packing::kIntset};
    case Encoding::kSetListpack:
      return Layout{kSet, kOneItem, Packing::kListpack};
    case Encoding::kSortedSet:
    case Encoding::kSortedSetWithTextScores:
      return Layout{kSortedSet, kCountedItems};
    case Encoding::kSortedSetZiplist:
      return Layout{kSortedSet, kOneItem, Packing::kZiplist};
    case Encoding::kSortedSetListpack:
      return Layout{kSortedSet, kOneItem, Packing::kListpack};
    case Encoding::kHash:
      return Layout{kHash, kCountedItems};
    case Encoding::kHashZipmap:
      return Layout{kHash, kOneItem, Packing::kZipmap};
    case Encoding::kHashZiplist:
      return Layout{kHash, kOneItem, Packing::kZiplist};
    case Encoding::kHashListpack:
      return Layout{kHash, kOneItem, Packing::kListpack};
    case Encoding::kPrereleaseHashWithTtls:
      return Layout{kHash, kCountedItems, std::nullopt, FieldExpiry::kLengthBefore};
    case Encoding::kHashWithTtls:
      return Layout{kHash, kCountedItems, std::nullopt, FieldExpiry::kOffsetBefore};
    case Encoding::kPrereleaseHashListpackWithTtls:
    case Encoding::kHashListpackWithTtls:
      return Layout{kHash, kOneItem, Packing::kListpack, FieldExpiry::kAfter};
    default:
      return std::nullopt;
  }
}

// Reads every type except streams.
class ElementReader final : public ValueReader {
 public:
  ElementReader(Input& input, Encoding encoding, Layout layout)
      : ValueReader(layout.type), input_(input), encoding_(encoding), layout_(layout) {}

  Status ReadHeader() {
    if (encoding_ == Encoding::kHashWithTtls || encoding_ == Encoding::kHashListpackWithTtls) {
      ASSIGN_OR_RETURN(earliest_expiry_ms_, input_.Fixed(8));
    }
    if (layout_.shape == Shape::kCountedItems) {
      ASSIGN_OR_RETURN(items_left_, input_.Length());
    }
    return OkStatus();
  }

 private:
  Status Read(RowBuilder& row) override {
    while (!packed_.empty() || items_left_ > 0) {
      if (packed_.empty()) {
        --items_left_;
        ASSIGN_OR_RETURN(is_packed_, ItemIsPacked());
        if (is_packed_) RETURN_IF_ERROR(packed_.Load(*layout_.packing));
        if (is_packed_ && packed_.empty()) continue;
      }
      if (type() != ValueType::kHash) return ReadElement(row);
      ASSIGN_OR_RETURN(const bool is_live, ReadField(row));
      if (is_live) break;
      row.Clear();
    }
    return OkStatus();
  }

  // A list of listpacks stores a very large element as a plain string between them.
  Result<bool> ItemIsPacked() {
    constexpr std::uint64_t kPlain = 1, kPacked = 2;
    if (encoding_ != Encoding::kListOfListpacks) return layout_.packing.has_value();
    ASSIGN_OR_RETURN(const std::uint64_t kind, input_.Length());
    if (kind != kPlain && kind != kPacked)
      return input_.Damaged("a node of a list is neither plain nor packed");
    return kind == kPacked;
  }

  Status AppendString(std::string& out) {
    return is_packed_ ? packed_.AppendNext(out) : input_.AppendString(out);
  }

  Status ReadElement(RowBuilder& row) {
    RETURN_IF_ERROR(AppendString(row.Start()));
    if (type() != ValueType::kSortedSet) return OkStatus();
    ASSIGN_OR_RETURN(const double score, ReadScore());
    if (std::isnan(score)) return input_.Damaged("the score of a member is not a number");
    row.Add(fmt::to_string(score));
    return OkStatus();
  }

  // Returns NaN if the text of the score is not a number.
  Result<double> ReadScore() {
    if (encoding_ == Encoding::kSortedSet) {
      ASSIGN_OR_RETURN(const std::uint64_t bits, input_.Fixed(8));
      return std::bit_cast<double>(bits);
    }
    std::string text;
    if (is_packed_) {
      RETURN_IF_ERROR(AppendString(text));
    } else {
      // The three highest sizes stand for NaN, infinity and negative infinity.
      ASSIGN_OR_RETURN(const std::uint8_t size, input_.Byte());
      if (size > 253) return size == 254 ? HUGE_VAL : -HUGE_VAL;
      if (size < 253) RETURN_IF_ERROR(input_.AppendBytes(size, text));
    }
    return ParseNumber<double>(text).value_or(std::nan(""));
  }

  // Returns false if the field has expired.
  Result<bool> ReadField(RowBuilder& row) {
    std::uint64_t expires_at_ms = 0;
    if (layout_.expiry != FieldExpiry::kNone && layout_.expiry != FieldExpiry::kAfter) {
      ASSIGN_OR_RETURN(expires_at_ms, input_.Length());
      if (expires_at_ms != 0 && layout_.expiry == FieldExpiry::kOffsetBefore)
        expires_at_ms += earliest_expiry_ms_ - 1;
    }
    RETURN_IF_ERROR(AppendString(row.Start()));
    RETURN_IF_ERROR(AppendString(row.Start()));
    if (layout_.expiry == FieldExpiry::kAfter && is_packed_) {
      ASSIGN_OR_RETURN(const std::int64_t time, packed_.NextInteger());
      expires_at_ms = static_cast<std::uint64_t>(time);
    } else if (layout_.expiry == FieldExpiry::kAfter) {
      ASSIGN_OR_RETURN(expires_at_ms, input_.Fixed(8));
    }
    if (expires_at_ms == 0 || expires_at_ms == UINT64_MAX) return true;
    if (expires_at_ms > INT64_MAX) return input_.Damaged("the expiry time of a field is negative");
    if (expires_at_ms < input_.options().now_ms) return false;
    row.Add(std::to_string(expires_at_ms));
    return true;
  }

  Input& input_;
  const Encoding encoding_;
  const Layout layout_;
  PackedElements packed_{input_};
  std::uint64_t items_left_ = 1;
  bool is_packed_ = false;  // describes the current item
  std::uint64_t earliest_expiry_ms_ = 0;
};

}  // namespace

void RowBuilder::Clear() {
  bytes_.clear();
  starts_.clear();
}

std::string& RowBuilder::Start() {
  starts_.push_back(bytes_.size());
  return bytes_;
}

Row RowBuilder::Finish() {
  row_.clear();
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    const std::size_t end = i + 1 < starts_.size() ? starts_[i + 1] : bytes_.size();
    row_.emplace_back(bytes_.data() + starts_[i], end - starts_[i]);
  }
  return row_;
}

Result<std::unique_ptr<ValueReader>> ValueReader::Open(Input& input, Encoding encoding) {
  if (const std::optional<Layout> layout = LayoutOf(encoding, input)) {
    auto reader = std::make_unique<ElementReader>(input, encoding, *layout);
    RETURN_IF_ERROR(reader->ReadHeader());
    return std::unique_ptr<ValueReader>(std::move(reader));
  }
  if (encoding == Encoding::kModule) return OpenModuleValue(input);
  if (IsStream(encoding, input)) return OpenStream(input, encoding);
  if (IsTemplateHash(encoding, input)) return OpenTemplateHash(input, encoding);
  RETURN_IF_ERROR(SkipForeignValue(input, encoding));
  return std::unique_ptr<ValueReader>();
}

Result<Row> ValueReader::NextRow(RowBuilder& row) {
  row.Clear();
  RETURN_IF_ERROR(Read(row));
  return row.Finish();
}

}  // namespace beachdb::rdb
