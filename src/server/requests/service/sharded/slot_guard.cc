#include "service/sharded/slot_guard.h"

#include "base/bytes.h"
#include "service/keyspace.h"
#include "service/pipeline.h"
#include "service/shard.h"
#include "service/sharded/placement.h"

namespace beachdb::service {

Status SlotGuard::Begin(const Pipeline& pipeline, Start start) {
  const CommandSpec* const spec = pipeline.commands()[pipeline.next].spec;
  layout_ = nullptr;
  placed_key_.reset();
  if (spec == nullptr || spec->name == "beach.sweep") return OkStatus();
  layout_ = &*pipeline.shard->layout;
  allowed_ = owned_ = cluster::SlotsOf(pipeline.shard->number);
  // A resumed command has passed the check, which takes long if it has many keys.
  if (start == Start::kResumed) return OkStatus();
  const Placement placement = PlacementOf(*layout_, pipeline, pipeline.next);
  if (placement.kind == Placement::Kind::kUnsupported) return UnsupportedWhenSharded(*spec);
  if (placement.kind == Placement::Kind::kCrossSlot ||
      (placement.has_key && !placement.slots.Overlaps(owned_)))
    return CrossSlotError();
  allowed_ = placement.slots;
  const Arguments args = pipeline.ArgsOf(pipeline.commands()[pipeline.next]);
  const std::size_t first_key = spec->KeysOf(args).Front();
  if (placement.kind == Placement::Kind::kSlot && first_key != 0) placed_key_ = args[first_key];
  return OkStatus();
}

Status SlotGuard::CheckKey(std::string_view stored_key) const {
  if (placed_key_ && EqualBytes(stored_key, *placed_key_)) return OkStatus();
  if (!IsClientKey(stored_key)) return OkStatus();
  const cluster::Slot slot = layout_->SlotOf(DatabaseOf(stored_key), ClientKey(stored_key));
  if (allowed_.Contains(slot) && owned_.Contains(slot)) return OkStatus();
  return CrossSlotError();
}

Status SlotGuard::CheckNested(const CommandSpec& spec, Arguments args, int database) const {
  const Placement nested = PlacementOf(*layout_, spec, args, database, KeyForm::kAsSent);
  const Placement both = Enclose({Placement::Kind::kSlot, allowed_, /*has_key=*/true}, nested);
  if (both.kind == Placement::Kind::kUnsupported) return UnsupportedWhenSharded(spec);
  if (both.kind != Placement::Kind::kSlot || (nested.has_key && !nested.slots.Overlaps(owned_)))
    return CrossSlotError();
  return OkStatus();
}

}  // namespace beachdb::service
