// Compares one key of Redis with the same key of beachd, through ordinary commands.
//
// A probe asks each server one question of bounded size, and may lead to further probes. The caller
// can therefore send the probes of many keys in one pipeline. It asks Redis first, because the
// request to beachd can depend on the answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/client.h"

namespace beachdb::tools {

struct KeyProbe {
  enum class Subject : std::uint8_t {
    kType,
    kAbsence,  // Redis lacks the key, so beachd may have it only with a held TTL that has passed.
    kExpiry,
    kLength,
    kContents,
    kDocument,  // A JSON document and a Bloom filter are compared whole.
    kFilter,
    kEmptiness,  // beachd lacks the hash, so all of its fields must have expired in Redis.
    kFieldsOfBeachd,
    kFieldExpiries,
    kCardinality,  // Two HyperLogLogs may be encoded differently, and still count the same.
    kStreamCounters,
    kGroups,
    kConsumers,
    kPending,
  };
  Subject subject = Subject::kType;
  std::string key = {};
  std::string type = {};
  std::string group = {};
  std::string cursor = "0";  // the start of the page: an index, a cursor of HSCAN, or a stream ID
  std::vector<std::string> fields = {};  // for kFieldExpiries, the fields of one page of a hash
};

struct ProbeResult {
  std::string difference;  // empty if the answers agree
  // True if the answers differ in a detail that Redis does not send to its replicas.
  bool differs_in_detail = false;
  std::vector<KeyProbe> next;
};

class KeyProber {
 public:
  using Request = std::vector<std::string>;
  // Redis 6 and older report only the remaining time of a TTL. Redis 7.4 and Valkey 9 also report
  // the expiry times of hash fields.
  struct Ttls {
    bool are_relative = false;
    bool also_of_fields = false;
    std::int64_t tolerance_ms = 0;  // by how much two expiry times may differ
  };

  // kAsReplicated tolerates what Redis's own replicas may lack. kAsDumped is for a copy that was
  // made with DUMP, and so keeps those details and the bytes of each HyperLogLog.
  enum class Likeness : std::uint8_t { kAsReplicated, kAsDumped };

  KeyProber(Ttls ttls, Likeness likeness) : ttls_(ttls), likeness_(likeness) {}

  Request ForRedis(const KeyProbe& probe) const;
  // Returns at least one request. A page of large elements takes several, so that neither a request
  // nor a reply exceeds a limit of beachd. The items of their replies make up the answer.
  std::vector<Request> ForBeachd(const KeyProbe& probe, const Answer& redis) const;
  // `now_ms` is the Unix time at which Redis answered.
  ProbeResult Judge(const KeyProbe& probe, const Answer& redis, const Answer& beachd,
                    std::int64_t now_ms) const;

  // Most keys are short strings, and two requests to each server prove that such a key is equal.
  // Any other result needs the probes. The requests refer to `key`.
  static constexpr std::size_t kStringRequests = 2;
  using StringAnswers = std::span<const Answer, kStringRequests>;
  void AddStringRequests(std::string_view key, std::vector<Client::Words>& redis,
                         std::vector<Client::Words>& beachd) const;
  bool AreEqualStrings(StringAnswers redis, StringAnswers beachd, std::int64_t now_ms) const;

 private:
  std::string JudgeExpiry(const Answer& redis, const Answer& beachd, std::int64_t now_ms) const;

  const Ttls ttls_;
  const Likeness likeness_;
};

}  // namespace beachdb::tools
