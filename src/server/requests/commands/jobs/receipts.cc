// Implements BEACH.RECEIPTS, with which an operator finds, reads and drops the receipts of a shard.
// routing/spanning_receipts.cc merges the lists of several shards.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/collections.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "protocol/double_text.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/jobs/receipt_requests.h"
#include "types/receipt.h"

namespace beachdb::service {
namespace {

// Returns nullopt for a damaged receipt, which an operator must still be able to find and drop.
std::optional<types::Receipt> DecodeUnlessDamaged(std::string_view bytes) {
  Result<types::Receipt> receipt = types::DecodeReceipt(bytes);
  if (!receipt.ok() || !IsClientKey(receipt->queue)) return std::nullopt;
  return *std::move(receipt);
}

void DescribeReceipt(Call& call, ReceiptPosition position,
                     const std::optional<types::Receipt>& receipt) {
  const auto now_ms = static_cast<std::uint64_t>(call.now_ms());
  const std::uint64_t age_ms = receipt ? now_ms - std::min(now_ms, receipt->taken_at_ms) : 0;
  protocol::Reply& reply = call.reply.Map(6);
  reply.Bytes("db").Integer(position.database);
  reply.Bytes("queue").Bytes(receipt ? ClientKey(receipt->queue) : "");
  reply.Bytes("number").Integer(static_cast<std::int64_t>(position.number));
  reply.Bytes("type").Bytes(receipt ? types::NameOf(receipt->type) : "damaged");
  reply.Bytes("age-ms").Integer(static_cast<std::int64_t>(age_ms));
  reply.Bytes("elements").Integer(receipt ? std::ssize(receipt->elements) : 0);
}

Status ListReceipts(Call& call) {
  ASSIGN_OR_RETURN(const ReceiptQuery query, ParseReceiptQuery(call.args));
  KeyRange range{types::ReceiptKey(query.database.value_or(0), 1),
                 types::ReceiptKey(query.database ? *query.database + 1 : kDatabases, 0)};
  range.NarrowTo({types::ReceiptKey(query.from.database, query.from.number), ""});
  const std::size_t mark = call.reply.mark();
  std::size_t listed = 0, name_bytes = 0;
  std::uint64_t work = 0, cursor = 0;
  const auto visit = [&](const types::Record& record) -> Result<bool> {
    ASSIGN_OR_RETURN(const std::uint64_t number, types::NumberOfReceipt(record.key));
    const ReceiptPosition position{types::DatabaseOfReceipt(record.key), number};
    if (listed == query.count || name_bytes >= ReceiptQuery::kNameBytesMax || work >= kSliceWork) {
      cursor = position.cursor();
      return false;
    }
    work += kEntryWork + record.value.size();
    const std::optional<types::Receipt> receipt = DecodeUnlessDamaged(record.value);
    if (receipt && !call.shard().Owns(receipt->queue)) return true;
    const std::string_view queue = receipt ? ClientKey(receipt->queue) : "";
    if (query.queue.value_or(queue) != queue) return true;
    DescribeReceipt(call, position, receipt);
    ++listed;
    name_bytes += queue.size();
    return true;
  };
  RETURN_IF_ERROR(call.records().Scan(range.from, range.to, ScanOrder::kForward, visit));
  call.reply.EncloseSince(mark, listed);
  const std::size_t receipts_end = call.reply.mark();
  call.reply.Array(2).Bytes(std::to_string(cursor));
  call.reply.MoveBefore(mark, receipts_end);
  return OkStatus();
}

// The engine keys for the arguments `db queue number`. The queue has selected the shard.
struct NamedReceipt {
  std::string key;
  std::string queue;
};

Result<NamedReceipt> ParseNamedReceipt(const Call& call) {
  ASSIGN_OR_RETURN(const std::uint8_t database, call.Database(2));
  RETURN_IF_ERROR(CheckKey(database, call.args[3]));
  ASSIGN_OR_RETURN(const std::uint64_t number,
                   IntegerAtLeast(call, 4, 1, "invalid receipt number"));
  return NamedReceipt{types::ReceiptKey(database, number), StoredKey(database, call.args[3])};
}

Status ShowReceipt(Call& call) {
  if (call.args.size() != 5 && call.args.size() != 7) return WrongSubcommandOptions(call);
  ASSIGN_OR_RETURN(const NamedReceipt named, ParseNamedReceipt(call));
  std::uint64_t offset = 0, count = UINT64_MAX;
  if (call.args.size() == 7) {
    ASSIGN_OR_RETURN(offset, IntegerAtLeast(call, 5, 0, "the offset must be at least 0"));
    ASSIGN_OR_RETURN(count, IntegerAtLeast(call, 6, 1, "the count must be at least 1"));
  }
  ASSIGN_OR_RETURN(const Found stored, call.Find(named.key));
  if (!stored) return Call::Replied(call.reply.NullArray());
  ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(stored->bytes));
  if (receipt.queue != named.queue) return Call::Replied(call.reply.NullArray());

  std::span<const types::Receipt::Element> elements = receipt.elements;
  elements = elements.subspan(std::min<std::uint64_t>(offset, elements.size()));
  elements = elements.first(std::min<std::uint64_t>(count, elements.size()));
  call.reply.Array(elements.size());
  for (const types::Receipt::Element& element : elements) {
    if (receipt.type == types::Type::kSortedSet) {
      call.reply.Array(2).Bytes(element.name).Double(protocol::DoubleText(element.score).view());
    } else {
      call.reply.Bytes(element.name);
    }
  }
  return OkStatus();
}

Status DropReceipt(Call& call) {
  // Only a faulty peer can send this request as a read (see DropsReceipt).
  if (!call.in_turn()) return InvalidArgument("BEACH.RECEIPTS DROP must run on the leader");
  ASSIGN_OR_RETURN(const NamedReceipt named, ParseNamedReceipt(call));
  ASSIGN_OR_RETURN(const Found stored, call.Find(named.key));
  if (!stored) return call.ReplyInteger(0);
  const std::optional<types::Receipt> receipt = DecodeUnlessDamaged(stored->bytes);
  if (receipt && receipt->queue != named.queue) return call.ReplyInteger(0);
  RETURN_IF_ERROR(call.Delete(named.key));
  std::string line =
      fmt::format("the user {} has dropped receipt {} of '{}' in database {}", call.user().name,
                  call.args[4], EscapeBytes(call.args[3]), call.args[2]);
  call.AfterCommit([&logger = call.service.logger, line = std::move(line)] { logger.Info(line); });
  return call.ReplyInteger(1);
}

Status AdministerReceipts(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "list") return ListReceipts(call);
  if (subcommand == "show") return ShowReceipt(call);
  return subcommand == "drop" ? DropReceipt(call) : ReplyHelp(call);
}

}  // namespace

std::span<const CommandRow> ReceiptCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.receipts",
        .arity = -2,
        .route = Route::kScan,
        .run = AdministerReceipts,
        .flags = kAdmin},
       {.syntax = "subcommand [argument ...]",
        .summary = "Lists, shows and drops the receipts of job queues."}},
  };
  return kCommands;
}

}  // namespace beachdb::service
