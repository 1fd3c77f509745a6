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

Status AddOperation(Operation operation, FieldReader& fields, const WriteGroup& group,
                    WriteBatch& batch) {
  const std::string_view key = fields.Key();
  switch (operation) {
    case Operation::kPut:
      return batch.Put(key, fields.Value());
    case Operation::kPutExpiring: {
      const std::string_view value = fields.Value();
      return batch.PutExpiringMs(key, value, static_cast<std::uint64_t>(fields.Number<double>()));
    }
    case Operation::kDelete:
      return batch.Delete(key);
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

}  // namespace

void WriteGroup::Decode() {
  FieldReader fields(encoded);
  for (std::size_t index = 0; !fields.empty(); ++index) {
    if (index == batches_.size()) batches_.emplace_back();
    WriteBatch& batch = batches_[index];
    batch.Clear();
    Status status;
    auto operation = fields.Number<Operation>();
    while (operation != Operation::kEndBuffered && operation != Operation::kEndSynced) {
      Status added = AddOperation(operation, fields, *this, batch);
      if (status.ok()) status = std::move(added);
      operation = fields.Number<Operation>();
    }
    if (!status.ok()) {
      errors_.emplace_back(index, status.error());
      continue;
    }
    const bool synced = operation == Operation::kEndSynced;
    writes_.push_back({.options = {synced ? Durability::kSync : Durability::kBuffered}});
    indexes_.push_back(index);
  }
  for (std::size_t i = 0; i < writes_.size(); ++i) writes_[i].batch = &batches_[indexes_[i]];
}

void WriteGroup::Commit(Db& db) {
  writes_.clear();
  indexes_.clear();
  errors_.clear();
  Decode();
  snapshots.clear();
  db.WriteMany(writes_);
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    if (!writes_[i].result.ok()) errors_.emplace_back(indexes_[i], writes_[i].result.error());
  }
}

napi_value WriteGroup::Errors(const Js& js) const {
  if (errors_.empty()) return js.Undefined();
  std::vector<napi_value> items;
  for (const auto& [index, error] : errors_) {
    items.push_back(js.Number(static_cast<double>(index)));
    items.push_back(js.NewError(ToFailure(error)));
  }
  return js.Array(items);
}

}  // namespace beachdb::addon
