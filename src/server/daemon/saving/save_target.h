// Chooses the program for which a save writes its file, and finds the data that this program could
// not load. Thread safety: none.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb_keys/index_definition.h"
#include "service/settings.h"
#include "types/collection.h"

namespace beachdb::server {

class SaveTarget {
 public:
  // `predecessor` names the program whose files the server has loaded, as in "redis 7.2.4". It is
  // empty if there was none.
  SaveTarget(const service::Settings& settings, std::string_view predecessor);

  rdb::Product product() const { return product_; }
  // Returns an error that names the key if the program would refuse the file, or lose data.
  Status CheckCollection(int database, std::string_view key, const types::Collection& collection);
  void NoteIndex(const rdb_keys::IndexDefinition& index);
  // Returns what an operator must do for the program to serve all data, by the kind of that data.
  const std::map<std::string_view, std::string>& warnings() const { return warnings_; }

 private:
  using Version = std::array<int, 2>;

  bool IsOlderThan(Version of_redis, Version of_valkey) const {
    return version_ < (product_ == rdb::Product::kRedis ? of_redis : of_valkey);
  }
  // Returns why the program cannot load the collection, or an empty string if it can.
  Result<std::string> ObstacleOf(const types::Collection& collection) const;

  bool is_beachdb_ = false;
  rdb::Product product_ = rdb::Product::kRedis;
  Version version_;  // major and minor; the highest possible if it is unknown
  std::string name_;
  std::map<std::string_view, std::string> warnings_;
};

}  // namespace beachdb::server
