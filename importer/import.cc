#include "importer/import.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <memory>
#include <string_view>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/options.h"
#include "importer/files.h"
#include "importer/source.h"
#include "importer/source_files.h"
#include "importer/staging.h"
#include "importer/target.h"

namespace beachdb::importer {
namespace {

std::string JoinNames(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + Quoted(name);
  return text;
}

Status CheckSettingsApply(const Settings& settings, Kind kind) {
  const char* option = nullptr;
  if (kind != Kind::kRocksDb && settings.ttl_s.has_value()) option = "--ttl";
  if (kind != Kind::kRocksDb && settings.wal_directory.has_value()) option = "--wal-dir";
  if (kind != Kind::kLmdb && settings.duplicates_as_keys) option = "--duplicates-as-keys";
  if (option == nullptr) return OkStatus();
  return Error(Code::kInvalidArgument,
               option + (" does not apply to " + std::string(KindName(kind)) + ": leave it out"));
}

Result<std::unique_ptr<Source>> OpenSource(const SourceFiles& files, const Settings& settings,
                                           const Staging& staging) {
  if (files.kind() == Kind::kLmdb) return OpenLmdb(files.path(), settings);
  if (files.kind() == Kind::kLevelDb) return OpenLevelDb(settings, staging.scratch());
  return OpenRocksDb(settings);
}

// Sorts the keyspaces by their prefixes, and checks that no two of them can produce the same key.
Status OrderByPrefix(std::vector<std::string>& names, const std::string& separator) {
  std::sort(names.begin(), names.end(), [&](const std::string& a, const std::string& b) {
    return a + separator < b + separator;
  });
  for (std::size_t i = 1; i < names.size(); ++i) {
    if (!(names[i] + separator).starts_with(names[i - 1] + separator)) continue;
    return Error(Code::kInvalidArgument,
                 "the keys of " + JoinNames({names[i - 1], names[i]}) +
                     " could collide: give --prefix a separator that no name contains");
  }
  return OkStatus();
}

// Returns the keyspaces to copy, in the order of their keys in the target.
Result<std::vector<std::string>> ChooseKeyspaces(Source& source, const Settings& settings) {
  std::vector<std::string> all = source.Keyspaces();
  if (settings.keyspace.has_value()) {
    if (std::erase(all, *settings.keyspace) == 0) {
      return Error(Code::kInvalidArgument, "the source has no keyspace " +
                                               Quoted(*settings.keyspace) + ": choose one of " +
                                               JoinNames(all));
    }
    if (!all.empty()) Say("--keyspace leaves out " + JoinNames(all));
    return std::vector{*settings.keyspace};
  }
  std::vector<std::string> filled;
  for (const std::string& name : all) {
    RETURN_IF_ERROR(source.Scan(name, [&](const Record&) -> Result<bool> {
      filled.push_back(name);
      return false;
    }));
  }
  if (settings.separator.has_value()) {
    RETURN_IF_ERROR(OrderByPrefix(filled, *settings.separator));
  } else if (filled.size() > 1) {
    return Error(Code::kInvalidArgument,
                 "BeachDB has one keyspace, but the source has records in " + JoinNames(filled) +
                     ": import one with --keyspace NAME, or all with --prefix SEPARATOR");
  }
  return filled;
}

// Checks each record of the source, and adds it to the target.
class Copier {
 public:
  Copier(const Settings& settings, std::uint64_t now_s, Target& target)
      : settings_(settings), now_s_(now_s), target_(target) {}

  Status Copy(Source& source, const std::string& keyspace) {
    const std::string prefix = settings_.separator ? keyspace + *settings_.separator : "";
    std::string key;
    const std::uint64_t before = target_.added().records;
    RETURN_IF_ERROR(source.Scan(keyspace, [&](const Record& record) -> Result<bool> {
      key.assign(prefix).append(record.key);
      RETURN_IF_ERROR(CopyRecord({key, record.value, record.expires_at}));
      return true;
    }));
    Say("read " + std::to_string(target_.added().records - before) + " records from " +
        Quoted(keyspace));
    return OkStatus();
  }

  // Returns the lines of the summary that count the records which need the user's attention.
  std::string Remarks() const {
    std::string text;
    const auto add = [&](std::uint64_t count, std::string_view remark) {
      if (count > 0) text.append("\n").append(remark).append(std::to_string(count));
    };
    add(expired_, "records left out because they have expired: ");
    add(unfit_, "records left out because of their size: ");
    add(reserved_, R"(keys that start with \xff\xff, which beachd reserves for itself: )");
    return text;
  }

 private:
  Status CopyRecord(const Record& record) {
    constexpr std::uint64_t kProgressBytes = std::uint64_t{1} << 30;
    if (record.expires_at != 0 && record.expires_at <= now_s_) {
      ++expired_;
      return OkStatus();
    }
    if (record.key.empty() || record.key.size() > kMaxKeySize ||
        record.value.size() > kMaxValueSize) {
      return SkipUnfit(record);
    }
    if (!settings_.reorder) {
      if (record.key <= previous_key_) {
        return Error(Code::kNotSupported,
                     "the key " + Quoted(record.key) + " follows " + Quoted(previous_key_) +
                         ", but BeachDB sorts keys by their bytes: " +
                         "pass --reorder if your application can work with that order");
      }
      previous_key_ = record.key;
    }
    if (record.key.starts_with("\xff\xff")) ++reserved_;
    const std::uint64_t before = target_.added().bytes;
    RETURN_IF_ERROR(target_.Add(record));
    if (target_.added().bytes / kProgressBytes != before / kProgressBytes) {
      Say("copied " + FormatBytes(target_.added().bytes));
    }
    return OkStatus();
  }

  Status SkipUnfit(const Record& record) {
    const std::string what = "the key " + Quoted(record.key) + " of " +
                             std::to_string(record.key.size()) + " bytes, with a value of " +
                             std::to_string(record.value.size()) + " bytes";
    if (!settings_.skip_unfit) {
      return Error(Code::kNotSupported, "cannot store " + what + ": a key has from 1 byte to " +
                                            FormatBytes(kMaxKeySize) + ", and a value at most " +
                                            FormatBytes(kMaxValueSize) +
                                            "; change the record, or pass --skip-unfit");
    }
    Say("skipped " + what);
    ++unfit_;
    return OkStatus();
  }

  const Settings& settings_;
  const std::uint64_t now_s_;
  Target& target_;
  std::string previous_key_;
  std::uint64_t expired_ = 0;
  std::uint64_t unfit_ = 0;
  std::uint64_t reserved_ = 0;
};

Result<std::string> CopyAndPublish(const Settings& settings, const SourceFiles& files,
                                   const Staging& staging) {
  ASSIGN_OR_RETURN(auto source, OpenSource(files, settings, staging));
  ASSIGN_OR_RETURN(const auto keyspaces, ChooseKeyspaces(*source, settings));

  const auto now_s = static_cast<std::uint64_t>(std::time(nullptr));
  const bool needs_batches = settings.reorder || settings.ttl_s.value_or(0) != 0;
  Target target(staging.database(), now_s);
  RETURN_IF_ERROR(target.Open(needs_batches ? WritePath::kBatches : WritePath::kBulkLoad));
  Copier copier(settings, now_s, target);
  for (const std::string& keyspace : keyspaces) RETURN_IF_ERROR(copier.Copy(*source, keyspace));
  source.reset();
  RETURN_IF_ERROR(files.CheckUnchanged());

  ASSIGN_OR_RETURN(const Totals totals, target.FinishAndVerify());
  RETURN_IF_ERROR(staging.Publish());
  return "imported and verified " + totals.ToString() + copier.Remarks();
}

}  // namespace

Result<std::string> Import(const Settings& settings) {
  ASSIGN_OR_RETURN(const SourceFiles files, SourceFiles::Claim(settings.source));
  RETURN_IF_ERROR(CheckSettingsApply(settings, files.kind()));
  ASSIGN_OR_RETURN(const Staging staging, Staging::Create(settings.source, settings.target));
  Say("reading the " + std::string(KindName(files.kind())) + " database " + settings.source);
  auto summary = CopyAndPublish(settings, files, staging);
  if (const Status removed = staging.Remove(); !removed.ok()) Say(removed.error().message());
  return summary;
}

}  // namespace beachdb::importer
