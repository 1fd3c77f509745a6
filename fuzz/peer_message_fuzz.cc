// Fuzzes the decoder of the messages that the nodes of a cluster exchange. Every message has
// exactly one encoding, so encoding an accepted message must give the input back. The entries of
// a digest are decoded too, and their batches are visited as an observer does.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>

#include "base/check.h"
#include "protocol/batch_steps.h"
#include "replication/messages.h"
#include "replication/observers/digest_entry.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto message = beachdb::cluster::DecodeMessage(bytes);
  if (!message) return 0;
  CHECK(beachdb::cluster::EncodeMessage(*message) == bytes);
  const auto* const digest = std::get_if<beachdb::cluster::Digest>(&*message);
  if (digest == nullptr) return 0;
  for (const beachdb::cluster::Digest::Item& item : digest->entries) {
    const auto entry = beachdb::cluster::DecodeReducedEntry(item.payload);
    if (entry.ok() && !entry->batch.empty())
      beachdb::protocol::VisitWrites(entry->batch,
                                     [](const beachdb::protocol::BatchStep& /*step*/) {});
  }
  return 0;
}
