#include "service/sharded/slot_guard.h"

#include "service/keyspace.h"
#include "service/pipeline.h"
#include "service/shard.h"
#include "service/sharded/placement.h"

namespace beachdb::service {

Status SlotGuard::Begin(const Pipeline& pipeline, Start start) {
  const CommandSpec* const spec = pipeline.commands()[pipeline.next].spec;
  layout_ = nullptr;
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
  return OkStatus();
}

Status SlotGuard::CheckKey(std::string_view stored_key) const {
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
