// Implements the BF.* commands on the filters of types/bloom.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "types/bloom/bloom_filter.h"
#include "types/bloom/dump.h"

namespace beachdb::service {
namespace {

using types::BloomFilter;
using types::BloomOptions;

constexpr const char* kBloomIsFull = "non scaling filter is full";

Error NoSuchFilter() { return InvalidArgument("not found"); }

// Replies with one of the errors that have no prefix in Redis.
Status ReplyBareError(Call& call, const char* message) {
  return Call::Replied(call.reply.Failure(Code::kInvalidArgument, message));
}

// Unlike Reply::Boolean, this writes false as 0 outside RESP3.
void WriteTruth(protocol::Reply& reply, bool value) {
  reply.dialect() == protocol::Dialect::kResp3 ? reply.Boolean(value)
                                               : reply.Integer(value ? 1 : 0);
}

bool IsErrorRate(long double rate) { return rate > 0 && rate < 1; }

bool IsWithin(std::int64_t number, std::int64_t min, std::uint64_t max) {
  return number >= min && static_cast<std::uint64_t>(number) <= max;
}

Result<BloomFilter> OpenExistingFilter(Call& call) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kBloom));
  if (!collection.is_stored()) return NoSuchFilter();
  return BloomFilter::Open(std::move(collection));
}

Result<BloomFilter> ReserveFilter(types::Collection empty, BloomOptions options) {
  if (options.error_rate < BloomOptions::kErrorRateMin) {
    return LimitExceeded(
        fmt::format("the error rate is too small: use at least {}", BloomOptions::kErrorRateMin));
  }
  options.error_rate = std::min(options.error_rate, BloomOptions::kErrorRateMax);
  return BloomFilter::Reserve(std::move(empty), options);
}

Result<BloomFilter> OpenOrReserveFilter(Call& call, const BloomOptions& options) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kBloom));
  return collection.is_stored() ? BloomFilter::Open(std::move(collection))
                                : ReserveFilter(std::move(collection), options);
}

Status BfReserve(Call& call) {
  const std::optional<long double> rate = protocol::ParseFloat(call.args[2]);
  if (!rate) return InvalidArgument("bad error rate");
  if (!IsErrorRate(*rate))
    return InvalidArgument("error rate must be in the range (0.000000, 1.000000)");
  const std::optional<std::int64_t> capacity = protocol::ParseInteger(call.args[3]);
  if (!capacity) return InvalidArgument("bad capacity");
  if (!IsWithin(*capacity, 1, BloomOptions::kCapacityMax))
    return InvalidArgument("capacity must be in the range [1, 1073741824]");
  if (call.args.size() > 7) return WrongArity("bf.reserve");

  bool scales = true;
  std::optional<std::int64_t> expansion;
  for (OptionParser parser(call.args, 4); !parser.done();) {
    if (parser.TakeFlag("nonscaling")) {
      scales = false;
    } else if (parser.TakeValue("expansion")) {
      expansion = protocol::ParseInteger(parser.value());
      if (!expansion) return InvalidArgument("bad expansion");
    } else if (parser.TakeFlag("expansion")) {
      return InvalidArgument("no expansion");
    } else {
      return InvalidArgument(fmt::format("unknown option '{}': use EXPANSION or NONSCALING",
                                         EscapeBytes(parser.Peek())));
    }
  }
  if (!scales && expansion.value_or(0) != 0)
    return ReplyBareError(call, "Nonscaling filters cannot expand");
  if (!IsWithin(expansion.value_or(0), 0, BloomOptions::kExpansionMax))
    return InvalidArgument("expansion must be in the range [0, 32768]");
  BloomOptions options{static_cast<double>(*rate), static_cast<std::uint64_t>(*capacity)};
  if (expansion || !scales) options.expansion = static_cast<std::uint64_t>(expansion.value_or(0));

  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kBloom));
  if (collection.is_stored()) return InvalidArgument("item exists");
  ASSIGN_OR_RETURN(BloomFilter filter, ReserveFilter(std::move(collection), options));
  RETURN_IF_ERROR(filter.Save());
  return call.ReplyOk();
}

// Adds an item and writes whether it was new. Returns false, and writes nothing, if the filter is
// full and does not scale.
Result<bool> AddBloomItem(Call& call, BloomFilter& filter, std::string_view item) {
  ASSIGN_OR_RETURN(const BloomFilter::Added added, filter.Add(item));
  if (added != BloomFilter::Added::kFull) {
    WriteTruth(call.reply, added == BloomFilter::Added::kNew);
    return true;
  }
  if (filter.layout().options().expansion == 0) return false;
  return LimitExceeded(
      fmt::format("the filter is full: it has reached the limit of {} sub-filters; reserve a new "
                  "one with a larger capacity or EXPANSION",
                  types::BloomLayout::kSubFiltersMax));
}

// Adds the arguments from `first` on. As in Redis, the reply ends with an error at the first item
// that does not fit, and the earlier items stay.
Status AddBloomItems(Call& call, BloomFilter& filter, std::size_t first) {
  const std::size_t mark = call.reply.mark();
  std::size_t end = first;
  for (bool fits = true; fits && end < call.args.size(); ++end) {
    ASSIGN_OR_RETURN(fits, AddBloomItem(call, filter, call.args[end]));
    if (!fits) call.reply.Failure(InvalidArgument(kBloomIsFull));
  }
  call.reply.EncloseSince(mark, end - first);
  return filter.Save();
}

Status BfAdd(Call& call) {
  ASSIGN_OR_RETURN(BloomFilter filter, OpenOrReserveFilter(call, {}));
  ASSIGN_OR_RETURN(const bool fits, AddBloomItem(call, filter, call.args[2]));
  if (!fits) return InvalidArgument(kBloomIsFull);
  return filter.Save();
}

Status BfMAdd(Call& call) {
  ASSIGN_OR_RETURN(BloomFilter filter, OpenOrReserveFilter(call, {}));
  return AddBloomItems(call, filter, 2);
}

Status BfInsert(Call& call) {
  BloomOptions options;
  bool scales = true;
  bool creates = true;
  OptionParser parser(call.args, 2);
  while (!parser.done() && !parser.TakeFlag("items")) {
    if (parser.TakeFlag("nocreate")) {
      creates = false;
    } else if (parser.TakeFlag("nonscaling")) {
      scales = false;
    } else if (parser.TakeValue("error")) {
      const long double rate = protocol::ParseFloat(parser.value()).value_or(0);
      if (!IsErrorRate(rate)) return ReplyBareError(call, "Bad error rate");
      options.error_rate = static_cast<double>(rate);
    } else if (parser.TakeValue("capacity")) {
      const std::int64_t capacity = protocol::ParseInteger(parser.value()).value_or(0);
      if (!IsWithin(capacity, 1, BloomOptions::kCapacityMax))
        return ReplyBareError(call, "Bad capacity");
      options.capacity = static_cast<std::uint64_t>(capacity);
    } else if (parser.TakeValue("expansion")) {
      const std::int64_t expansion = protocol::ParseInteger(parser.value()).value_or(-1);
      if (!IsWithin(expansion, 0, BloomOptions::kExpansionMax))
        return ReplyBareError(call, "Bad expansion");
      options.expansion = static_cast<std::uint64_t>(expansion);
    } else if (!parser.TakeFlag("error") && !parser.TakeFlag("capacity") &&
               !parser.TakeFlag("expansion")) {
      return ReplyBareError(call, "Unknown argument received");
    }
  }
  if (parser.done()) return WrongArity("bf.insert");  // A value or the items are missing.
  if (!scales) options.expansion = 0;
  ASSIGN_OR_RETURN(BloomFilter filter,
                   creates ? OpenOrReserveFilter(call, options) : OpenExistingFilter(call));
  return AddBloomItems(call, filter, parser.index() + 1);
}

// As in Redis, a key of another type contains no item.
Status BfExists(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  std::optional<BloomFilter> filter;
  if (value && value->is_metadata && types::TypeOfMetadata(value->bytes) == types::Type::kBloom) {
    ASSIGN_OR_RETURN(types::Collection stored, call.Open(call.args[1], value, types::Type::kBloom));
    ASSIGN_OR_RETURN(filter, BloomFilter::Open(std::move(stored)));
  }
  for (const std::string_view item : call.args.subspan(2)) {
    ASSIGN_OR_RETURN(const bool exists, filter ? filter->MayContain(item) : Result<bool>(false));
    WriteTruth(call.reply, exists);
  }
  return OkStatus();
}

Status BfMExists(Call& call) {
  call.reply.Array(call.args.size() - 2);
  return BfExists(call);
}

Status BfCard(Call& call) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kBloom));
  if (!collection.is_stored()) return call.ReplyInteger(0);
  ASSIGN_OR_RETURN(const BloomFilter filter, BloomFilter::Open(std::move(collection)));
  return call.ReplyInteger(static_cast<std::int64_t>(filter.layout().items()));
}

Status BfInfo(Call& call) {
  struct Field {
    void WriteValue(protocol::Reply& reply) const {
      value ? reply.Integer(static_cast<std::int64_t>(*value)) : reply.Null();
    }

    std::string_view option;
    std::string_view name;
    std::optional<std::uint64_t> value;
  };
  if (call.args.size() > 3) return WrongArity("bf.info");
  ASSIGN_OR_RETURN(const BloomFilter filter, OpenExistingFilter(call));
  const types::BloomLayout& layout = filter.layout();
  const std::uint64_t expansion = layout.options().expansion;
  std::uint64_t bytes = 0;
  for (const types::SubFilter& sub_filter : layout.sub_filters()) bytes += sub_filter.bytes;
  const Field fields[] = {
      {"capacity", "Capacity", layout.capacity()},
      {"size", "Size", bytes},
      {"filters", "Number of filters", layout.sub_filters().size()},
      {"items", "Number of items inserted", layout.items()},
      {"expansion", "Expansion rate", expansion != 0 ? std::optional(expansion) : std::nullopt}};
  if (call.args.size() == 2) {
    call.reply.Map(std::size(fields));
    for (const Field& field : fields) field.WriteValue(call.reply.Word(field.name));
    return OkStatus();
  }
  for (const Field& field : fields) {
    if (!call.Is(2, field.option)) continue;
    const bool is_resp2 = call.reply.dialect() == protocol::Dialect::kResp2;
    field.WriteValue(is_resp2 ? call.reply.Array(1) : call.reply.Map(1).Word(field.name));
    return OkStatus();
  }
  return ReplyBareError(call, "Invalid information value");
}

Status BfDebug(Call& call) {
  ASSIGN_OR_RETURN(const BloomFilter filter, OpenExistingFilter(call));
  std::uint64_t items_left = filter.layout().items();
  call.reply.Array(1 + filter.layout().sub_filters().size());
  call.reply.Bytes(fmt::format("size:{}", items_left));
  for (const types::SubFilter& sub_filter : filter.layout().sub_filters()) {
    const std::uint64_t items = std::min(items_left, sub_filter.capacity);
    items_left -= items;
    call.reply.Bytes(
        fmt::format("bytes:{} bits:{} hashes:{} hashwidth:128 capacity:{} size:{} ratio:{:g}",
                    sub_filter.bytes, 8 * sub_filter.bytes, sub_filter.hashes, sub_filter.capacity,
                    items, sub_filter.error_rate));
  }
  return OkStatus();
}

Status BfScanDump(Call& call) {
  ASSIGN_OR_RETURN(const BloomFilter filter, OpenExistingFilter(call));
  const std::optional<std::int64_t> cursor = protocol::ParseInteger(call.args[2]);
  if (!cursor) return ReplyBareError(call, "Second argument must be numeric");
  if (*cursor < 0) return InvalidArgument("the iterator is negative: start with 0");
  ASSIGN_OR_RETURN(const types::BloomPiece piece,
                   types::DumpBloomPiece(filter, static_cast<std::uint64_t>(*cursor)));
  call.reply.Array(2).Integer(static_cast<std::int64_t>(piece.cursor)).Bytes(piece.bytes);
  return OkStatus();
}

Result<BloomFilter> LoadBloomPiece(Call& call, std::uint64_t cursor, std::string_view bytes) {
  if (cursor != types::kFirstBloomCursor) {
    ASSIGN_OR_RETURN(BloomFilter filter, OpenExistingFilter(call));
    RETURN_IF_ERROR(types::LoadBloomChunks(filter, cursor, bytes));
    return filter;
  }
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kBloom));
  if (collection.is_stored())
    return InvalidArgument("item exists: delete the key before you load a filter into it");
  ASSIGN_OR_RETURN(types::BloomLayout layout, types::LoadBloomLayout(bytes));
  return BloomFilter::Create(std::move(collection), std::move(layout));
}

Status BfLoadChunk(Call& call) {
  const std::optional<std::int64_t> cursor = protocol::ParseInteger(call.args[2]);
  if (!cursor) return InvalidArgument("Second argument must be numeric");
  ASSIGN_OR_RETURN(BloomFilter filter,
                   LoadBloomPiece(call, static_cast<std::uint64_t>(*cursor), call.args[3]));
  RETURN_IF_ERROR(filter.Save());
  return call.ReplyOk();
}

}  // namespace

std::span<const CommandRow> BloomCommands() {
  using enum Route;
  constexpr const char* kFiltersCost = "O(f) for f sub-filters";
  constexpr const char* kItemsCost = "O(m * f) for m items and f sub-filters";
  constexpr const char* kPieceCost =
      "O(b) for a piece of b bytes, which holds up to 256 KiB of bits";
  static constexpr CommandRow kCommands[] = {
      {{.name = "bf.reserve", .arity = -4, .route = kWrite, .keys = kOneKey, .run = BfReserve},
       {.syntax = "key error_rate capacity [EXPANSION expansion] [NONSCALING]",
        .summary = "Creates an empty Bloom filter.",
        .cost = "O(1)",
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "bf.add", .arity = 3, .route = kWrite, .keys = kOneKey, .run = BfAdd},
       {.syntax = "key item",
        .summary = "Adds an item to a Bloom filter.",
        .cost = kFiltersCost,
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "bf.madd", .arity = -3, .route = kWrite, .keys = kOneKey, .run = BfMAdd},
       {.syntax = "key item [item ...]",
        .summary = "Adds items to a Bloom filter.",
        .cost = kItemsCost,
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "bf.insert", .arity = -4, .route = kWrite, .keys = kOneKey, .run = BfInsert},
       {.syntax = "key [CAPACITY capacity] [ERROR error_rate] [EXPANSION expansion] [NOCREATE] "
                  "[NONSCALING] ITEMS item [item ...]",
        .summary = "Adds items to a Bloom filter, which it can create with the given options.",
        .cost = kItemsCost,
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "bf.exists", .arity = 3, .route = kRead, .keys = kOneKey, .run = BfExists},
       {.syntax = "key item",
        .summary = "Returns whether an item may have been added to a Bloom filter.",
        .cost = kFiltersCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "bf.mexists", .arity = -3, .route = kRead, .keys = kOneKey, .run = BfMExists},
       {.syntax = "key item [item ...]",
        .summary = "Returns for each item whether it may have been added to a Bloom filter.",
        .cost = kItemsCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "bf.card", .arity = 2, .route = kRead, .keys = kOneKey, .run = BfCard},
       {.syntax = "key",
        .summary = "Returns the number of items that a Bloom filter has counted as new.",
        .cost = kFiltersCost,
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "bf.info", .arity = -2, .route = kRead, .keys = kOneKey, .run = BfInfo},
       {.syntax = "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
        .summary = "Describes a Bloom filter.",
        .cost = kFiltersCost,
        .flags = kFastRead,
        .key_flags = kReadsValue}},
      {{.name = "bf.debug", .arity = 2, .route = kRead, .keys = kOneKey, .run = BfDebug},
       {.syntax = "key",
        .summary = "Describes the sub-filters of a Bloom filter.",
        .cost = kFiltersCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "bf.scandump", .arity = 3, .route = kRead, .keys = kOneKey, .run = BfScanDump},
       {.syntax = "key iterator",
        .summary = "Returns the next piece of a Bloom filter, for BF.LOADCHUNK.",
        .cost = kPieceCost,
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "bf.loadchunk", .arity = 4, .route = kWrite, .keys = kOneKey, .run = BfLoadChunk},
       {.syntax = "key iterator data",
        .summary = "Restores a piece of a Bloom filter that BF.SCANDUMP has returned.",
        .cost = kPieceCost,
        .flags = kDocWrites,
        .key_flags = kEditsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
