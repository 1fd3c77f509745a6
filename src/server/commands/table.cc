#include "commands/table.h"

#include <vector>

namespace beachdb::service {

const VerbTable& BuiltinVerbs() {
  static const VerbTable kTable([] {
    std::vector<Verb> all;
    for (const auto part :
         {StringVerbs, SubstringVerbs, KeyVerbs, ExpiryVerbs, WalkVerbs, RangeVerbs,
          TransactionVerbs, ChannelVerbs, ConnectionVerbs, ClientVerbs, ServerVerbs, InfoVerbs,
          CommandVerbs, SlowLogVerbs, EngineVerbs}) {
      for (const Verb& verb : part()) all.push_back(verb);
    }
    return all;
  }());
  return kTable;
}

}  // namespace beachdb::service
