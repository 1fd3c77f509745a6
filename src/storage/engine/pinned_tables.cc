#include "engine/pinned_tables.h"

#include "engine/engine.h"

namespace beachdb {

PinnedTables::PinnedTables(EngineContext& context, LsmTree& tree) : context_(&context) {
  // hold_ keeps the table files from being deleted, and state_ describes them, so both must refer
  // to the same version. Retry if a manifest edit was applied between the two calls.
  do {
    hold_ = tree.TakeCurrent();
    state_ = tree.manifest_state();
  } while (hold_->version != state_.version);
  // A copy of the tables has no WAL files.
  state_.flushed_logs = nullptr;
  if (state_.required_logs != nullptr) state_.required_logs = std::make_shared<RequiredLogs>();
  file_number_ = tree.NewFileNumber();
}

Result<PinnedTables> PinnedTables::Of(Db& db) {
  if (!Engine::IsOpen(db.engine_.get())) return Engine::WhyClosed(db.engine_.get());
  return db.engine_->PinTables();
}

}  // namespace beachdb
