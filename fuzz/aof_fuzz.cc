// Fuzzes the readers of Redis's append-only files and of their manifest. The commands must not
// depend on how the source splits the file, and the complete part must be complete by itself.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "predecessor/aof_manifest.h"
#include "predecessor/aof_reader.h"
#include "predecessor/torn_end.h"
#include "rdb_keys/command_rewriter.h"

namespace beachdb::predecessor {
namespace {

struct Outcome {
  std::vector<std::vector<std::string>> commands;
  std::optional<std::uint64_t> complete;  // nullopt after an error

  bool operator==(const Outcome&) const = default;
};

Outcome ReadAof(std::string_view rest, std::size_t piece_size) {
  const auto source = [&]() -> Result<std::string_view> {
    const std::string_view piece = rest.substr(0, piece_size);
    rest.remove_prefix(piece.size());
    return piece;
  };
  AofReader reader(source, 0, 1024);
  rdb_keys::CommandRewriter rewriter;
  for (Outcome outcome;;) {
    const Result<protocol::Arguments> command = reader.Next();
    if (command.ok() && command->empty()) outcome.complete = reader.complete();
    if (!command.ok() || command->empty()) return outcome;
    const Result<protocol::Arguments> rewritten = rewriter.Rewrite(*command, 1000);
    const protocol::Arguments words = rewritten.ok() ? *rewritten : *command;
    outcome.commands.emplace_back(words.begin(), words.end());
  }
}

}  // namespace
}  // namespace beachdb::predecessor

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb::predecessor;
  const std::string input(data, data + size);
  const Outcome whole = ReadAof(input, SIZE_MAX);
  CHECK(whole == ReadAof(input, 1 + size % 7));
  if (whole.complete)
    CHECK(ReadAof(input.substr(0, *whole.complete), SIZE_MAX).complete == whole.complete);
  EndsWithCompleteCommands(input, [](std::string_view /*name*/) { return true; });
  if (const auto names = ParseAofManifest(input); names.ok()) {
    CHECK(!names->empty());
    for (const std::string& name : *names)
      CHECK(!name.empty() && name.find('/') == std::string::npos);
  }
  return 0;
}
