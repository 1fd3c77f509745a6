#include "tools/migrate/key_probe.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "protocol/words.h"
#include "types/metadata.h"
#include "types/transfer/follow_state.h"
#include "types/transfer/row_numbers.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kProbeElements = 128;
constexpr std::size_t kProbeBytes = 64u << 10;

// ---- expiry times of hash fields ---------------------------------------------------------------

// This probe checks a page of beachd's hash fields against Redis: each must exist there, with
// the same expiry time. It takes the place of HLEN, which counts expired fields in Redis and Valkey
// until they are deleted.

// Adds the probe for a page of field names, unless the page is empty.
void AddFieldExpiriesProbe(const std::string& key, const Answer& page, ProbeResult& result) {
  KeyProbe probe{.subject = KeyProbe::Subject::kFieldExpiries, .key = key};
  for (const Answer& field : page.items) probe.fields.push_back(field.bytes.value_or(""));
  if (!probe.fields.empty()) result.next.push_back(std::move(probe));
}

KeyProber::Request WithFields(KeyProber::Request request, const KeyProbe& probe) {
  request.insert(request.end(), probe.fields.begin(), probe.fields.end());
  return request;
}

KeyProber::Request FieldExpiriesRequest(const KeyProbe& probe) {
  return WithFields({"HPEXPIRETIME", probe.key, "FIELDS", std::to_string(probe.fields.size())},
                    probe);
}

// Returns the first difference, or an empty string.
std::string JudgeFieldExpiries(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                               std::int64_t now_ms, const KeyProber::Ttls& ttls) {
  constexpr std::int64_t kNoTtl = -1, kNoField = -2;
  const auto text = [](std::int64_t ms) {
    return ms >= 0 ? std::to_string(ms) : ms == kNoTtl ? "unset" : "past";
  };
  for (std::size_t i = 0; i < probe.fields.size(); ++i) {
    const auto time_in = [&](const Answer& times) {
      return i < times.items.size() ? times.items[i].integer.value_or(kNoField) : kNoField;
    };
    // A Redis without TTLs of fields has answered HMGET.
    const bool has_value = i < redis.items.size() && redis.items[i].bytes;
    const std::int64_t expected = has_value ? kNoTtl : time_in(redis), found = time_in(beachd);
    if (expected == found) continue;
    if (expected >= 0 && found >= 0 && std::abs(expected - found) <= ttls.tolerance_ms) continue;
    if (expected == kNoField) {
      if (found >= 0 && found <= now_ms + ttls.tolerance_ms) continue;
      return fmt::format("the field '{}' exists only in BeachDB", EscapeBytes(probe.fields[i]));
    }
    return fmt::format("the expiry time of the field '{}' is {} in Redis and {} in BeachDB",
                       EscapeBytes(probe.fields[i]), text(expected), text(found));
  }
  return "";
}

// ---- the other probes --------------------------------------------------------------------------

std::string TextOf(const Answer& answer) {
  return answer.integer ? std::to_string(*answer.integer) : answer.bytes.value_or("");
}

// Returns an element of a list, or a null if the list is too short.
const Answer& ItemOf(const Answer& list, std::size_t i) {
  static const Answer kNull;
  return i < list.items.size() ? list.items[i] : kNull;
}

// Returns the value of a field in a reply of XINFO, or a null if there is no such field.
const Answer& FieldOf(const Answer& map, std::string_view name) {
  std::size_t i = 0;
  while (i < map.items.size() && map.items[i].bytes != name) i += 2;
  return ItemOf(map, i + 1);
}

bool AreEqual(const Answer& a, const Answer& b) {
  return a.integer == b.integer && a.bytes == b.bytes &&
         std::equal(a.items.begin(), a.items.end(), b.items.begin(), b.items.end(), AreEqual);
}

std::string Differs(std::string_view what, std::string_view redis, std::string_view beachd) {
  return fmt::format("{} is {} in Redis and {} in BeachDB", what, EscapeBytes(redis),
                     EscapeBytes(beachd));
}

// Compares those of the named fields that Redis reports.
std::string JudgeFields(const Answer& redis, const Answer& beachd,
                        std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    const std::string expected = TextOf(FieldOf(redis, name));
    const std::string found = TextOf(FieldOf(beachd, name));
    if (!expected.empty() && expected != found) return Differs(name, expected, found);
  }
  return "";
}

std::size_t IndexOf(const KeyProbe& probe) {
  return static_cast<std::size_t>(protocol::ParseInteger(probe.cursor).value_or(0));
}

void AddProbe(ProbeResult& result, KeyProbe probe, KeyProbe::Subject subject, std::string cursor) {
  probe.subject = subject;
  probe.cursor = std::move(cursor);
  result.next.push_back(std::move(probe));
}

// Adds the probe for the page after a full page of entries that start with stream IDs.
void AddProbeAfterId(ProbeResult& result, const KeyProbe& probe, const Answer& page) {
  if (page.items.size() < kProbeElements) return;
  const auto last = types::ParseRowId(TextOf(ItemOf(page.items.back(), 0)));
  if (last && *last != types::kMaxStreamId)
    AddProbe(result, probe, probe.subject, types::RowText(last->Next()));
}

// Adds the probe for the page after a reply of HSCAN or SSCAN, unless that was the last.
void AddProbeAfterScan(ProbeResult& result, const KeyProbe& probe, const Answer& reply) {
  const std::string cursor = TextOf(ItemOf(reply, 0));
  if (cursor != "0") AddProbe(result, probe, probe.subject, cursor);
}

KeyProber::Request ContentsRequest(const KeyProbe& probe) {
  const std::string count = std::to_string(kProbeElements);
  if (probe.type == "hash") return {"HSCAN", probe.key, probe.cursor, "COUNT", count};
  if (probe.type == "set") return {"SSCAN", probe.key, probe.cursor, "COUNT", count};
  if (probe.type == "stream") return {"XRANGE", probe.key, probe.cursor, "+", "COUNT", count};
  const bool is_string = probe.type == "string";
  const std::string last =
      std::to_string(IndexOf(probe) + (is_string ? kProbeBytes : kProbeElements) - 1);
  if (probe.type == "zset") return {"ZRANGE", probe.key, probe.cursor, last, "WITHSCORES"};
  return {is_string ? "GETRANGE" : "LRANGE", probe.key, probe.cursor, last};
}

std::size_t BytesOfAnswer(const Answer& answer) {
  std::size_t bytes = answer.bytes ? answer.bytes->size() : 0;
  for (const Answer& item : answer.items) bytes += BytesOfAnswer(item);
  return bytes;
}

// Returns the request for `count` elements of a page of Redis, from the element `first` on. Each
// element has `step` items.
KeyProber::Request PartRequest(const KeyProbe& probe, const std::vector<Answer>& page,
                               std::size_t step, std::size_t first, std::size_t count) {
  if (probe.type == "stream") {
    return {"XRANGE", probe.key, TextOf(ItemOf(page[first], 0)),
            "+",      "COUNT",   std::to_string(count)};
  }
  const std::string from = std::to_string(IndexOf(probe) + first);
  const std::string last = std::to_string(IndexOf(probe) + first + count - 1);
  if (probe.type == "list") return {"LRANGE", probe.key, from, last};
  if (probe.type == "zset") return {"ZRANGE", probe.key, from, last, "WITHSCORES"};
  KeyProber::Request request = {probe.type == "hash" ? "HMGET" : "SMISMEMBER", probe.key};
  for (std::size_t i = first; i < first + count; ++i) request.push_back(TextOf(page[i * step]));
  return request;
}

const char* LengthCommand(std::string_view type) {
  if (type == "string") return "STRLEN";
  if (type == "hash") return "HLEN";
  if (type == "list") return "LLEN";
  if (type == "set") return "SCARD";
  return type == "zset" ? "ZCARD" : "XLEN";
}

void JudgeType(const KeyProbe& probe, const std::string& found, const KeyProber::Ttls& ttls,
               KeyProber::Likeness likeness, ProbeResult& result) {
  using enum KeyProbe::Subject;
  const bool fields_may_expire =
      probe.type == "hash" && (ttls.also_of_fields || likeness == KeyProber::Likeness::kAsDumped);
  if (probe.type == "none") {
    if (found != "none") AddProbe(result, probe, kAbsence, "");
  } else if (fields_may_expire && found == "none") {
    AddProbe(result, probe, kEmptiness, "0");
  } else if (probe.type != found) {
    result.difference =
        found == "none" ? "it is missing in BeachDB" : Differs("the type", probe.type, found);
  } else if (const bool is_json = found == types::NameOf(types::Type::kJson);
             is_json || found == types::NameOf(types::Type::kBloom)) {
    for (const auto subject : {kExpiry, is_json ? kDocument : kFilter})
      AddProbe(result, probe, subject, "0");
  } else {
    for (const auto subject : {fields_may_expire ? kFieldsOfBeachd : kLength, kExpiry, kContents})
      AddProbe(result, probe, subject, "0");
    if (found != "stream") return;
    for (const auto subject : {kStreamCounters, kGroups}) AddProbe(result, probe, subject, "0");
  }
}

// Redis prints numbers and escapes anew, and a deletion can change the order of its members.
bool AreEqualDocuments(const std::string& redis, const std::string& beachd) {
  if (redis == beachd) return true;
  const auto expected = nlohmann::json::parse(redis, nullptr, /*allow_exceptions=*/false);
  const auto found = nlohmann::json::parse(beachd, nullptr, /*allow_exceptions=*/false);
  return !expected.is_discarded() && expected == found;
}

void JudgeString(const KeyProbe& probe, const std::string& redis, const std::string& beachd,
                 ProbeResult& result) {
  const std::size_t first = IndexOf(probe);
  if (redis == beachd) {
    if (redis.size() == kProbeBytes)
      AddProbe(result, probe, probe.subject, std::to_string(first + kProbeBytes));
  } else if (first == 0 && redis.starts_with("HYLL") && beachd.starts_with("HYLL")) {
    AddProbe(result, probe, KeyProbe::Subject::kCardinality, "");
  } else {
    const auto at = std::mismatch(redis.begin(), redis.end(), beachd.begin(), beachd.end()).first;
    result.difference = fmt::format("the values differ at byte {}",
                                    first + static_cast<std::size_t>(at - redis.begin()));
  }
}

// Checks that beachd has each member of a page of HSCAN or SSCAN. Another probe checks that it has
// no others.
void JudgeMembers(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                  ProbeResult& result) {
  const std::vector<Answer>& page = ItemOf(redis, 1).items;
  const std::size_t step = probe.type == "hash" ? 2 : 1;
  for (std::size_t i = 0; i + step <= page.size(); i += step) {
    const Answer& found = ItemOf(beachd, i / step);
    if (step == 2 ? found.bytes == page[i + 1].bytes : found.integer == 1) continue;
    result.difference =
        fmt::format("the {} '{}' {}", step == 2 ? "field" : "member", EscapeBytes(TextOf(page[i])),
                    found.bytes ? "has another value" : "is missing in BeachDB");
    return;
  }
  AddProbeAfterScan(result, probe, redis);
}

// Returns the members and scores of a reply of ZRANGE, which may or may not nest each pair.
std::vector<Answer> ScoredMembersOf(const Answer& page) {
  std::vector<Answer> pairs;
  for (std::size_t i = 0; i < page.items.size(); ++i) {
    const bool is_nested = !page.items[i].items.empty();
    const Answer& member = is_nested ? page.items[i].items[0] : page.items[i];
    const Answer& score = is_nested ? ItemOf(page.items[i], 1) : ItemOf(page, ++i);
    // The servers may print one number differently. The addition turns -0 into 0.
    const double number = std::strtod(TextOf(score).c_str(), nullptr) + 0.0;
    pairs.emplace_back().bytes = fmt::format("{} {}", number, TextOf(member));
  }
  return pairs;
}

void JudgeSequence(const KeyProbe& probe, const std::vector<Answer>& redis,
                   const std::vector<Answer>& beachd, ProbeResult& result) {
  const auto [at, other] =
      std::mismatch(redis.begin(), redis.end(), beachd.begin(), beachd.end(), AreEqual);
  if (at == redis.end() && other == beachd.end()) {
    if (probe.type != "stream" && redis.size() == kProbeElements)
      AddProbe(result, probe, probe.subject, std::to_string(IndexOf(probe) + kProbeElements));
  } else if (probe.type == "stream") {
    result.difference =
        "the entries differ at " + TextOf(ItemOf(at == redis.end() ? *other : *at, 0));
  } else {
    result.difference = fmt::format("the elements differ at index {}",
                                    IndexOf(probe) + static_cast<std::size_t>(at - redis.begin()));
  }
}

void JudgeContents(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                   ProbeResult& result) {
  if (probe.type == "string") {
    JudgeString(probe, TextOf(redis), TextOf(beachd), result);
  } else if (probe.type == "hash" || probe.type == "set") {
    JudgeMembers(probe, redis, beachd, result);
  } else if (probe.type == "zset") {
    JudgeSequence(probe, ScoredMembersOf(redis), ScoredMembersOf(beachd), result);
  } else {
    JudgeSequence(probe, redis.items, beachd.items, result);
    if (probe.type == "stream") AddProbeAfterId(result, probe, redis);
  }
}

const Answer* FindByName(const Answer& list, const std::string& name) {
  for (const Answer& item : list.items) {
    if (TextOf(FieldOf(item, "name")) == name) return &item;
  }
  return nullptr;
}

void JudgeGroups(KeyProbe probe, const Answer& redis, const Answer& beachd, ProbeResult& result) {
  for (const Answer& group : redis.items) {
    probe.group = TextOf(FieldOf(group, "name"));
    const Answer* const found = FindByName(beachd, probe.group);
    const std::string fault = found == nullptr
                                  ? "it is missing in BeachDB"
                                  : JudgeFields(group, *found, {"last-delivered-id", "pending"});
    if (!fault.empty()) {
      result.difference = fmt::format("group '{}': {}", EscapeBytes(probe.group), fault);
      return;
    }
    AddProbe(result, probe, KeyProbe::Subject::kConsumers, "");
    AddProbe(result, probe, KeyProbe::Subject::kPending, "-");
  }
  if (redis.items.size() == beachd.items.size()) return;
  result.difference = Differs("the number of groups", std::to_string(redis.items.size()),
                              std::to_string(beachd.items.size()));
}

// A pending entry is its ID, its consumer, its idle time and its number of deliveries.
void JudgePending(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                  ProbeResult& result) {
  for (std::size_t i = 0; i < redis.items.size(); ++i) {
    const auto agree = [&](std::size_t field) {
      return AreEqual(ItemOf(redis.items[i], field), ItemOf(ItemOf(beachd, i), field));
    };
    if (!agree(0) || !agree(1)) {
      result.difference = fmt::format("group '{}': the pending entries differ at {}",
                                      EscapeBytes(probe.group), TextOf(ItemOf(redis.items[i], 0)));
      return;
    }
    result.differs_in_detail = result.differs_in_detail || !agree(3);
  }
  AddProbeAfterId(result, probe, redis);
}

// Returns the real expiry time in a reply of PEXPIRETIME, or its negative number.
std::int64_t RealExpiryOf(const Answer& answer) {
  const std::int64_t ms = answer.integer.value_or(-2);
  return ms < 0 ? ms
                : static_cast<std::int64_t>(types::ReleaseExpiry(static_cast<std::uint64_t>(ms)));
}

}  // namespace

KeyProber::Request KeyProber::ForRedis(const KeyProbe& probe) const {
  using enum KeyProbe::Subject;
  switch (probe.subject) {
    case kType:
    case kAbsence:
    case kFieldsOfBeachd:
      return {"TYPE", probe.key};
    case kExpiry:
      return {ttls_.are_relative ? "PTTL" : "PEXPIRETIME", probe.key};
    case kLength:
      return {LengthCommand(probe.type), probe.key};
    case kContents:
    case kEmptiness:
      return ContentsRequest(probe);
    case kDocument:
      return {"JSON.GET", probe.key};
    case kFilter:
      return {"DUMP", probe.key};
    case kFieldExpiries:
      return ttls_.also_of_fields ? FieldExpiriesRequest(probe)
                                  : WithFields({"HMGET", probe.key}, probe);
    case kCardinality:
      return {"PFCOUNT", probe.key};
    case kStreamCounters:
      return {"XINFO", "STREAM", probe.key};
    case kGroups:
      return {"XINFO", "GROUPS", probe.key};
    case kConsumers:
      return {"XINFO", "CONSUMERS", probe.key, probe.group};
    case kPending:
      break;
  }
  return {"XPENDING", probe.key, probe.group, probe.cursor, "+", std::to_string(kProbeElements)};
}

std::vector<KeyProber::Request> KeyProber::ForBeachd(const KeyProbe& probe,
                                                     const Answer& redis) const {
  using enum KeyProbe::Subject;
  if (probe.subject == kExpiry || probe.subject == kAbsence)
    return {Request{"PEXPIRETIME", probe.key}};
  if (probe.subject == kFieldExpiries) return {FieldExpiriesRequest(probe)};
  if (probe.subject == kEmptiness) return {Request{"PING"}};
  if (probe.subject == kFieldsOfBeachd) {
    Request scan = ContentsRequest(probe);
    scan.emplace_back("NOVALUES");
    return {scan};
  }
  if (probe.subject != kContents || probe.type == "string") return {ForRedis(probe)};
  const bool is_scanned = probe.type == "hash" || probe.type == "set";
  const std::vector<Answer>& page = is_scanned ? ItemOf(redis, 1).items : redis.items;
  const std::size_t step = probe.type == "hash" || probe.type == "zset" ? 2 : 1;
  const std::size_t elements = page.size() / step;
  // Another probe checks that beachd has no elements beyond those that are asked for.
  if (elements == 0) return {Request{"PING"}};
  std::vector<Request> requests;
  for (std::size_t i = 0, first = 0, bytes = 0; i < elements; ++i) {
    const auto size_of = [&](std::size_t element) {
      return BytesOfAnswer(page[element * step]) +
             (step == 2 ? BytesOfAnswer(page[element * step + 1]) : 0);
    };
    bytes += size_of(i);
    if (i + 1 < elements && bytes + size_of(i + 1) <= kProbeBytes) continue;
    requests.push_back(PartRequest(probe, page, step, first, i + 1 - first));
    first = i + 1;
    bytes = 0;
  }
  return requests;
}

std::string KeyProber::JudgeExpiry(const Answer& redis, const Answer& beachd,
                                   std::int64_t now_ms) const {
  // A relative TTL starts later on a replica, by the lag at that time.
  const std::int64_t tolerance_ms =
      std::max<std::int64_t>(ttls_.tolerance_ms, ttls_.are_relative ? 5000 : 0);
  std::int64_t expected = redis.integer.value_or(-2);
  if (expected >= 0 && ttls_.are_relative)
    expected = std::min(expected, INT64_MAX - now_ms) + now_ms;
  const std::int64_t found = RealExpiryOf(beachd);
  if (expected == found ||
      (expected > 0 && found > 0 && std::abs(expected - found) <= tolerance_ms))
    return "";
  const auto text = [](std::int64_t ms) { return ms < 0 ? "unset" : std::to_string(ms); };
  return Differs("the expiry time", text(expected), text(found));
}

void KeyProber::AddStringRequests(std::string_view key, std::vector<Client::Words>& redis,
                                  std::vector<Client::Words>& beachd) const {
  constexpr std::string_view kLastByte = "65535";
  static_assert(kProbeBytes == 65535 + 1);
  for (auto* const requests : {&redis, &beachd}) {
    const bool is_relative = requests == &redis && ttls_.are_relative;
    requests->push_back({is_relative ? "PTTL" : "PEXPIRETIME", key});
    requests->push_back({"GETRANGE", key, "0", kLastByte});
  }
}

bool KeyProber::AreEqualStrings(StringAnswers redis, StringAnswers beachd,
                                std::int64_t now_ms) const {
  const std::optional<std::string>& value = redis[1].bytes;
  // GETRANGE gives an empty string for a missing key too, but the expiry times then differ.
  return value && value->size() < kProbeBytes && value == beachd[1].bytes && redis[0].integer &&
         beachd[0].integer && JudgeExpiry(redis[0], beachd[0], now_ms).empty();
}

ProbeResult KeyProber::Judge(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                             std::int64_t now_ms) const {
  using enum KeyProbe::Subject;
  ProbeResult result;
  switch (probe.subject) {
    case kType:
      JudgeType({kType, probe.key, TextOf(redis)}, TextOf(beachd), ttls_, likeness_, result);
      break;
    case kAbsence:
      if (beachd.integer == -1 || RealExpiryOf(beachd) > now_ms + ttls_.tolerance_ms)
        result.difference = "it exists only in BeachDB";
      break;
    case kExpiry:
      result.difference = JudgeExpiry(redis, beachd, now_ms);
      break;
    case kLength:
    case kCardinality:
      if (redis.integer == beachd.integer) break;
      result.difference = Differs(probe.subject == kLength ? "the length" : "the cardinality",
                                  TextOf(redis), TextOf(beachd));
      break;
    case kContents:
      JudgeContents(probe, redis, beachd, result);
      break;
    case kDocument:
      if (!AreEqualDocuments(TextOf(redis), TextOf(beachd)))
        result.difference = "the documents differ";
      break;
    case kFilter:
      if (redis.bytes != beachd.bytes)
        result.difference = "the bits of the Bloom filters differ, as those of Redis always do";
      break;
    case kEmptiness:
      if (!ItemOf(redis, 1).items.empty()) result.difference = "it is missing in BeachDB";
      AddProbeAfterScan(result, probe, redis);
      break;
    case kFieldsOfBeachd:
      AddFieldExpiriesProbe(probe.key, ItemOf(beachd, 1), result);
      AddProbeAfterScan(result, probe, beachd);
      break;
    case kFieldExpiries:
      result.difference = JudgeFieldExpiries(probe, redis, beachd, now_ms, ttls_);
      break;
    case kStreamCounters:
      result.difference = JudgeFields(
          redis, beachd, {"last-generated-id", "max-deleted-entry-id", "entries-added"});
      // A stream without producers need not have their fields.
      if (result.difference.empty() && FieldOf(redis, "iids-tracked").integer.value_or(0) > 0)
        result.difference = JudgeFields(redis, beachd, {"idmp-duration", "idmp-maxsize"});
      break;
    case kGroups:
      JudgeGroups(probe, redis, beachd, result);
      break;
    case kConsumers:
      result.differs_in_detail =
          redis.items.size() != beachd.items.size() ||
          std::any_of(redis.items.begin(), redis.items.end(), [&](const Answer& consumer) {
            return FindByName(beachd, TextOf(FieldOf(consumer, "name"))) == nullptr;
          });
      break;
    case kPending:
      JudgePending(probe, redis, beachd, result);
      break;
  }
  if (likeness_ == Likeness::kAsReplicated || !result.difference.empty()) return result;
  if (result.differs_in_detail) result.difference = "the consumers or the delivery counts differ";
  if (!result.next.empty() && result.next.front().subject == kCardinality)
    result.difference = "the bytes of the HyperLogLogs differ";
  return result;
}

}  // namespace beachdb::tools
