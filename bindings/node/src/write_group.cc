#include "write_group.h"

#include <bit>
#include <cstring>
#include <string_view>

#include "keys.h"

namespace beachdb::addon {
namespace {

static_assert(std::endian::native == std::endian::little);

enum class Operation : std::uint8_t {
  kPut = 1,
  kPutExpiring,
  kDelete,
  kIfAbsent,
  kIfEqual,
  kIfUnchanged,
  kEndBuffered,
  kEndSynced,
  kDeleteRange,
  kDefaultExpiry,
  kAdd,
  kAppend,
  kCommit,
};

// Takes the fields of the operations from the front of an encoded group.
class FieldReader {
 public:
  explicit FieldReader(std::string_view encoded) : rest_(encoded) {}

  bool empty() const { return rest_.empty(); }

  template <typename T>
  T Number() {
    T number{};
    std::memcpy(&number, Take(sizeof(T)).data(), sizeof(T));
    return number;
  }
  std::string_view Value() { return Take(Number<std::uint32_t>()); }
  std::string_view Key() { return StoredKey(Value(), key_storage_); }
  std::uint64_t Expiry() { return static_cast<std::uint64_t>(Number<double>()); }

 private:
  std::string_view Take(std::size_t size) {
    if (size > rest_.size()) throw Failure{"BEACHDB_INTERNAL", "a group of writes is cut short"};
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  std::string_view rest_;
  std::string key_storage_;
};

Status AddToBatch(Operation operation, FieldReader& fields, const WriteGroup& group,
                  std::uint64_t default_expiry, WriteBatch& batch) {
  const std::string_view key = fields.Key();
  switch (operation) {
    case Operation::kPut:
      if (default_expiry != 0) return batch.PutExpiringMs(key, fields.Value(), default_expiry);
      return batch.Put(key, fields.Value());
    case Operation::kPutExpiring: {
      const std::string_view value = fields.Value();
      return batch.PutExpiringMs(key, value, fields.Expiry());
    }
    case Operation::kDelete:
      return batch.Delete(key);
    case Operation::kDeleteRange: {
      const std::string begin(key);  // The next call of Key may invalidate `key`.
      return batch.DeleteRange(begin, fields.Key());
    }
    case Operation::kIfAbsent:
      return batch.RequireAbsent(key);
    case Operation::kIfEqual:
      return batch.RequireEqual(key, fields.Value());
    case Operation::kIfUnchanged:
      return batch.RequireUnchanged(key, *group.snapshots.at(fields.Number<std::uint32_t>()));
    default:
      throw Failure{"BEACHDB_INTERNAL", "a group of writes has an unknown operation"};
  }
}

// Decodes one write. The caller points the request to `batch` and `key`. If the write is invalid,
// the request's result is the first error.
WriteRequest DecodeWrite(FieldReader& fields, const WriteGroup& group, WriteBatch& batch,
                         std::string& key) {
  WriteRequest request;
  batch.Clear();
  for (std::uint64_t default_expiry = 0;;) {
    switch (const auto operation = fields.Number<Operation>()) {
      case Operation::kEndBuffered:
        request.options.durability = Durability::kBuffered;
        return request;
      case Operation::kEndSynced:
        request.options.durability = Durability::kSync;
        return request;
      case Operation::kDefaultExpiry:
        default_expiry = fields.Expiry();
        break;
      case Operation::kAdd:
        request.kind = RequestKind::kAdd;
        key = fields.Key();
        request.delta = fields.Number<std::int64_t>();
        break;
      case Operation::kAppend:
        request.kind = RequestKind::kAppend;
        key = fields.Key();
        request.suffix = fields.Value();
        break;
      case Operation::kCommit:
        request.kind = RequestKind::kCommit;
        request.transaction = group.transactions.at(fields.Number<std::uint32_t>()).get();
        break;
      default: {
        Status added = AddToBatch(operation, fields, group, default_expiry, batch);
        if (request.result.ok()) request.result = std::move(added);
      }
    }
  }
}

}  // namespace

void WriteGroup::Decode() {
  requests_.clear();
  indexes_.clear();
  errors_.clear();
  FieldReader fields(encoded);
  for (std::size_t index = 0; !fields.empty(); ++index) {
    if (index == operands_.size()) operands_.emplace_back();
    WriteRequest request = DecodeWrite(fields, *this, operands_[index].batch, operands_[index].key);
    if (!request.result.ok()) {
      errors_.emplace_back(index, request.result.error());
      continue;
    }
    requests_.push_back(std::move(request));
    indexes_.push_back(index);
  }
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    requests_[i].batch = &operands_[indexes_[i]].batch;
    requests_[i].key = operands_[indexes_[i]].key;
  }
}

WriteRequest WriteGroup::DecodeOnlyWrite() {
  Decode();
  if (!errors_.empty()) throw ToFailure(errors_.front().second);
  return requests_.at(0);
}

void WriteGroup::Commit(Db& db) {
  Decode();
  snapshots.clear();
  db.WriteMixed(requests_);
  transactions.clear();
}

napi_value WriteGroup::Outcomes(const Js& js) const {
  std::vector<napi_value> items;
  const auto report = [&](std::size_t index, napi_value outcome) {
    items.push_back(js.Number(static_cast<double>(index)));
    items.push_back(outcome);
  };
  for (const auto& [index, error] : errors_) report(index, js.NewError(ToFailure(error)));
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    const WriteRequest& request = requests_[i];
    if (!request.result.ok()) {
      report(indexes_[i], js.NewError(ToFailure(request.result.error())));
    } else if (request.kind == RequestKind::kAdd || request.kind == RequestKind::kAppend) {
      report(indexes_[i], js.BigInt(request.number));
    }
  }
  return items.empty() ? js.Undefined() : js.Array(items);
}

}  // namespace beachdb::addon
