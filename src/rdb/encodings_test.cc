// Checks that the reader returns what an independent encoder has stored. The encoder follows the
// formats in packed.h and stream_reader.h. It reaches the sizes and the combinations of fields that
// the sample files of real servers lack.
#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "base/try.h"
#include "rdb/reader.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::rdb::encodings_test {
namespace {

using Texts = std::vector<std::string>;
using Rows = std::vector<Texts>;

std::string Little(std::uint64_t number, std::size_t size) {
  std::string bytes;
  for (std::size_t i = 0; i < size; ++i) bytes += static_cast<char>(number >> (8 * i));
  return bytes;
}

std::string Big(std::uint64_t number, std::size_t size) {
  const std::string bytes = Little(number, size);
  return {bytes.rbegin(), bytes.rend()};
}

std::string Length(std::uint64_t length) {
  if (length < 64) return Big(length, 1);
  if (length < 16384) return Big(0x4000 | length, 2);
  return length <= UINT32_MAX ? '\x80' + Big(length, 4) : '\x81' + Big(length, 8);
}

std::string String(const std::string& text) { return Length(text.size()) + text; }

// Returns whether the text is an integer that fits into `bits` bits. In this file, every other
// text is empty or starts with a letter.
bool IsInteger(const std::string& text, std::size_t bits = 64) {
  if (text.empty() || text[0] > '9') return false;
  const std::int64_t sign = std::stoll(text) >> (bits - 1);
  return sign == 0 || sign == -1;
}

std::uint64_t BitsOf(const std::string& integer) {
  return static_cast<std::uint64_t>(std::stoll(integer));
}

std::string ListpackData(const std::string& text) {
  if (IsInteger(text, 8) && text[0] != '-') return Big(BitsOf(text), 1);
  if (IsInteger(text, 13)) return Big(0xc000 | (BitsOf(text) & 0x1fff), 2);
  for (const auto& [header, size] : {std::pair{'\xf1', 2u}, {'\xf2', 3}, {'\xf3', 4}, {'\xf4', 8}})
    if (IsInteger(text, std::size_t{8} * size)) return header + Little(BitsOf(text), size);
  if (text.size() < 64) return Big(0x80 | text.size(), 1) + text;
  if (text.size() < 4096) return Big(0xe000 | text.size(), 2) + text;
  return '\xf0' + Little(text.size(), 4) + text;
}

std::string Listpack(const Texts& elements) {
  std::string body = Little(std::min<std::size_t>(elements.size(), UINT16_MAX), 2);
  for (const std::string& element : elements) {
    const std::string data = ListpackData(element);
    std::string trailer;
    for (std::size_t rest = data.size(); rest > 0; rest >>= 7)
      trailer.insert(0, Big((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0), 1));
    body.append(data).append(trailer);
  }
  return String(Little(body.size() + 5, 4) + body + '\xff');
}

std::string ZiplistData(const std::string& text) {
  if (!IsInteger(text)) return String(text);
  if (BitsOf(text) <= 12) return Big(0xf1 + BitsOf(text), 1);
  for (const auto& [header, size] : {std::pair{'\xfe', 1u}, {'\xc0', 2}, {'\xf0', 3}, {'\xd0', 4}})
    if (IsInteger(text, std::size_t{8} * size)) return header + Little(BitsOf(text), size);
  return '\xe0' + Little(BitsOf(text), 8);
}

// Encodes the size of the previous element of a ziplist, or a size in a zipmap.
std::string ZipSize(std::size_t size) {
  return size < 254 ? Little(size, 1) : '\xfe' + Little(size, 4);
}

std::string Ziplist(const Texts& elements) {
  std::string body;
  std::size_t last = 0;
  for (const std::string& element : elements) {
    const std::size_t previous = std::exchange(last, body.size());
    body.append(ZipSize(last - previous)).append(ZiplistData(element));
  }
  return String(Little(body.size() + 11, 4) + Little(last + 10, 4) +
                Little(std::min<std::size_t>(elements.size(), UINT16_MAX), 2) + body + '\xff');
}

std::string Zipmap(const Texts& elements) {
  std::string body = Little(std::min<std::size_t>(elements.size() / 2, 254), 1);
  for (std::size_t i = 0; i < elements.size(); i += 2) {
    const std::size_t padding = i % 5;
    body.append(ZipSize(elements[i].size())).append(elements[i]);
    body.append(ZipSize(elements[i + 1].size())).append(Little(padding, 1));
    body.append(elements[i + 1]).append(padding, '\0');
  }
  return String(body + '\xff');
}

// Reads a file that has one key with the given value.
Result<Rows> ReadValue(Encoding encoding, const std::string& value) {
  std::string file = "REDIS0014";
  file.append(1, static_cast<char>(encoding)).append(String("k")).append(value).append("\xff");
  file += Little(ExtendChecksum(0, file), 8);
  std::string_view rest = file;
  Reader reader([&]() -> Result<std::string_view> { return std::exchange(rest, {}); }, {});
  RETURN_IF_ERROR(reader.NextKey());
  for (Rows rows;;) {
    ASSIGN_OR_RETURN(const Row row, reader.NextRow());
    if (!row.empty()) {
      rows.emplace_back(row.begin(), row.end());
      continue;
    }
    RETURN_IF_ERROR(reader.NextKey());
    return rows;
  }
}

void ExpectElements(Encoding encoding, const std::string& value, const Texts& expected) {
  SCOPED_TRACE(
      fmt::format("encoding {}, {} elements", static_cast<int>(encoding), expected.size()));
  const Result<Rows> rows = ReadValue(encoding, value);
  ASSERT_TRUE(rows.ok()) << rows.error().message();
  Texts found;
  for (const Texts& row : *rows) found.insert(found.end(), row.begin(), row.end());
  ASSERT_EQ(found.size(), expected.size());
  for (std::size_t i = 0; i < found.size(); ++i)
    ASSERT_TRUE(found[i] == expected[i]) << "element " << i << ": " << found[i].substr(0, 40);
}

// REQUIRES: the number of elements is even.
void ExpectEachPackingToKeep(const Texts& elements) {
  const std::string ziplist = Ziplist(elements), listpack = Listpack(elements);
  ExpectElements(Encoding::kListZiplist, ziplist, elements);
  ExpectElements(Encoding::kListOfZiplists, Length(1) + ziplist, elements);
  ExpectElements(Encoding::kHashZiplist, ziplist, elements);
  ExpectElements(Encoding::kListOfListpacks, Length(1) + Length(2) + listpack, elements);
  ExpectElements(Encoding::kSetListpack, listpack, elements);
  ExpectElements(Encoding::kHashListpack, listpack, elements);
  ExpectElements(Encoding::kHashZipmap, Zipmap(elements), elements);
}

// Each header and trailer changes its form at most 8 bytes below a power of two.
TEST(RdbEncodingsTest, PackedTextsOfEverySizeClassAreRead) {
  for (std::size_t power = 8; power <= 1u << 16; power *= 2) {
    for (std::size_t size = power - 8; size <= power + 1; ++size) {
      SCOPED_TRACE(fmt::format("{} bytes", size));
      std::string text(size, 'x');
      if (size > 1) text.back() = '\xff';
      ExpectEachPackingToKeep({text, "a", "b", text});
    }
  }
  ExpectEachPackingToKeep({std::string(1u << 21, 'x'), "a"});
}

TEST(RdbEncodingsTest, PackedIntegersOfEveryWidthAreRead) {
  Texts integers;
  for (int number = -16; number < 16; ++number) integers.push_back(std::to_string(number));
  for (int bit = 4; bit < 64; ++bit) {
    const std::uint64_t power = std::uint64_t{1} << bit;
    for (const std::uint64_t bits : {power - 1, power, ~power, ~power + 1})
      integers.push_back(std::to_string(std::bit_cast<std::int64_t>(bits)));
  }
  ExpectEachPackingToKeep(integers);
  for (const std::size_t width : {2u, 4u, 8u}) {
    Texts members = integers;
    std::erase_if(members, [&](const std::string& text) { return !IsInteger(text, 8 * width); });
    std::string intset = Little(width, 4) + Little(members.size(), 4);
    for (const std::string& member : members) intset += Little(BitsOf(member), width);
    ExpectElements(Encoding::kSetIntset, String(intset), members);
  }
}

TEST(RdbEncodingsTest, MoreElementsThanAHeaderCanCountAreRead) {
  for (const std::size_t count : {506u, 508u, 510u, 65'536u})
    ExpectEachPackingToKeep(Texts(count, "a"));
}

// Encodes a random stream, and lists the rows that it must yield. Each field gets its own value, so
// a reader that drops, swaps or truncates a field yields other rows.
class RandomStream {
 public:
  RandomStream(Random& random, int version) : random_(random), version_(version) {
    for (std::uint64_t nodes = Count(); nodes > 0; --nodes) AddNode();
    AddCounters();
    for (std::uint64_t groups = Count(); groups > 0; --groups) AddGroup();
    if (version_ >= 4) AddProducers();
  }

  std::string bytes;
  Rows rows;

 private:
  static std::string Text(StreamId id) { return fmt::format("{}-{}", id.ms, id.sequence); }
  static std::string Raw(StreamId id) { return Big(id.ms, 8) + Big(id.sequence, 8); }
  std::uint64_t Number() { return random_.Next() >> (8 + random_.Uniform(56)); }
  std::string NewName() { return fmt::format("name{}", ++names_); }
  StreamId NewId() { return last_id_ = {last_id_.ms + 1 + Number(), Number()}; }

  // Each of these functions appends one field, and returns its value.
  std::uint64_t Count() {
    const std::uint64_t count = random_.Uniform(4);
    bytes += Length(count);
    return count;
  }
  std::string Name() {
    std::string name = NewName();
    bytes += String(name);
    return name;
  }
  std::string Id(StreamId id) {
    bytes.append(Length(id.ms)).append(Length(id.sequence));
    return Text(id);
  }
  std::string Counter(std::uint64_t number) {
    bytes += Length(number);
    return number == UINT64_MAX ? "" : std::to_string(number);
  }
  std::string Time(std::uint64_t ms) {
    bytes += Little(ms, 8);
    return ms == UINT64_MAX ? "" : std::to_string(ms);
  }
  std::uint64_t NumberOrUnknown() { return random_.OneIn(4) ? UINT64_MAX : Number(); }

  void AddNode() {
    const StreamId base = NewId();
    const Texts node_fields = {NewName(), NewName()};
    Texts node = {"", "", "2", node_fields[0], node_fields[1], "0"};
    const std::uint64_t count = 1 + random_.Uniform(4);
    std::uint64_t deleted = 0;
    for (std::uint64_t i = 0; i < count; ++i) {
      const StreamId id = i == 0 ? base : NewId();
      const bool is_deleted = random_.OneIn(4), has_node_fields = random_.OneIn(2);
      const Texts fields = has_node_fields ? node_fields : Texts(1 + random_.Uniform(3), NewName());
      const std::size_t start = node.size();
      node.push_back(std::to_string((is_deleted ? 1 : 0) + (has_node_fields ? 2 : 0)));
      node.push_back(std::to_string(id.ms - base.ms));
      node.push_back(std::to_string(static_cast<std::int64_t>(id.sequence - base.sequence)));
      if (!has_node_fields) node.push_back(std::to_string(fields.size()));
      Texts row = {"entry", Text(id)};
      for (const std::string& field : fields) {
        if (!has_node_fields) node.push_back(field);
        node.push_back(random_.OneIn(2) ? NewName() : std::to_string(Number()));
        row.insert(row.end(), {field, node.back()});
      }
      node.push_back(std::to_string(node.size() - start));
      if (is_deleted) {
        ++deleted;
        max_deleted_id_ = id;
      } else {
        live_ids_.push_back(id);
        rows.push_back(std::move(row));
      }
    }
    node[0] = std::to_string(count - deleted);
    node[1] = std::to_string(deleted);
    bytes.append(String(Raw(base))).append(Listpack(node));
  }

  void AddCounters() {
    const std::string length = Counter(live_ids_.size());
    const std::string last = Id(stream_end_ = NewId());
    if (version_ < 2) return rows.push_back({"counters", last, "0-0", length});
    Id(live_ids_.empty() ? StreamId() : live_ids_.front());
    rows.push_back({"counters", last, Id(max_deleted_id_), Counter(live_ids_.size() + Number())});
  }

  void AddGroup() {
    const std::string group = Name();
    if (version_ < 2) {
      rows.push_back({"group", group, Id(stream_end_), std::to_string(live_ids_.size())});
    } else {
      rows.push_back({"group", group, Id({Number(), Number()}), Counter(NumberOrUnknown())});
    }
    struct Pending {
      StreamId id;
      std::string time;
      std::string deliveries;
    };
    // The last owner stands for the released entries.
    const std::uint64_t consumers = 1 + random_.Uniform(3);
    std::vector<std::vector<Pending>> owners(consumers + (version_ >= 5 ? 1 : 0));
    for (std::uint64_t pending = Count(); pending > 0; --pending) {
      bytes += Raw(NewId());
      std::vector<Pending>& owner = owners[random_.Uniform(owners.size())];
      owner.push_back({last_id_, Time(Number()), Counter(Number())});
    }
    Counter(consumers);
    for (std::size_t i = 0; i < owners.size(); ++i) {
      const std::string consumer = i < consumers ? AddConsumer(group) : "";
      Counter(owners[i].size());
      for (const auto& [id, time, deliveries] : owners[i]) {
        bytes += Raw(id);
        rows.push_back(i < consumers ? Texts{"pending", group, Text(id), consumer, time, deliveries}
                                     : Texts{"released", group, Text(id), deliveries});
      }
    }
  }

  std::string AddConsumer(const std::string& group) {
    std::string name = Name();
    const std::string seen = Time(Number());
    rows.push_back({"consumer", group, name, seen, version_ < 3 ? seen : Time(NumberOrUnknown())});
    return name;
  }

  // The settings are never the defaults, for which the reader may omit the last row.
  void AddProducers() {
    const std::string duration = Counter(101 + Number()), size = Counter(101 + Number());
    const std::uint64_t producers = Count();
    if (producers > 0) rows.push_back({"producers", duration, size, "0", "0"});
    for (std::uint64_t i = 0; i < producers; ++i) {
      const std::string producer = Name();
      for (std::uint64_t messages = Count(); messages > 0; --messages)
        rows.push_back({"message", producer, Name(), Id(NewId())});
    }
    rows.push_back({"producers", duration, size, Counter(Number()), Counter(Number())});
  }

  Random& random_;
  const int version_;
  int names_ = 0;
  StreamId last_id_;  // the latest result of NewId
  StreamId stream_end_;
  StreamId max_deleted_id_;
  std::vector<StreamId> live_ids_;
};

TEST(RdbEncodingsTest, EveryFieldOfAStreamIsReadInEveryVersion) {
  using enum Encoding;
  for (CampaignSeeds seeds(200); const auto seed = seeds.Next();) {
    Random random(*seed);
    int version = 0;
    for (const Encoding encoding : {kStream1, kStream2, kStream3, kStream4, kStream5}) {
      const RandomStream stream(random, ++version);
      SCOPED_TRACE(fmt::format("BEACHDB_SEED={}, version {}", *seed, version));
      const Result<Rows> rows = ReadValue(encoding, stream.bytes);
      ASSERT_TRUE(rows.ok()) << rows.error().message();
      ASSERT_EQ(*rows, stream.rows);
    }
  }
}

}  // namespace
}  // namespace beachdb::rdb::encodings_test
