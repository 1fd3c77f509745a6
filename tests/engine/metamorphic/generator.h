// Generates random histories. Each history first picks its own distribution: which operations are
// frequent, how long keys and values are, and how hot the hot keys are. A uniform mix of everything
// would rarely reach corner cases. This technique is swarm testing (Groce et al., ISSTA 2012).
#pragma once

#include <cstddef>
#include <cstdint>

#include "tests/engine/metamorphic/operation.h"

namespace beachdb::metamorphic {

// Returns a history of about `steps` operations. The same arguments must always give the same
// history, because tests/engine/seeds/ refers to seeds. Before you change the generator, store
// those cases as full histories.
History GenerateHistory(std::uint64_t seed, std::size_t steps);

}  // namespace beachdb::metamorphic
