// Parses the keyword options of a command, such as NX, EX seconds or MATCH pattern.
//
// The parser only recognises options. The command checks their values and chooses the errors,
// because both the error texts and their order must match those of Redis:
//
//   OptionParser::Group condition;
//   for (OptionParser options(call.args, 2); !options.done();) {
//     if (options.TakeFlag("nx", &condition)) {
//       ...
//     } else if (options.TakeValue("count")) {
//       ASSIGN_OR_RETURN(count, call.Integer(options.index()));
//     } else {
//       return SyntaxError();
//     }
//   }
//
// Pass keywords in lower case; they match arguments in any case. Any option may be repeated.
#pragma once

#include <cstddef>
#include <string_view>

#include "protocol/request.h"
#include "protocol/words.h"

namespace beachdb::service {

class OptionParser {
 public:
  // A set of mutually exclusive options. Once one option of a group has been taken, the others no
  // longer match.
  struct Group {
    std::string_view taken = {};  // the keyword that was taken; empty if there is none yet
  };

  // Starts at argument `first`, which may be past the last argument.
  OptionParser(protocol::Arguments args, std::size_t first) : args_(args), next_(first) {}

  bool done() const { return next_ >= args_.size(); }
  // Returns the next argument without consuming it. REQUIRES: !done().
  std::string_view Peek() const { return args_[next_]; }
  // Consumes the next argument. REQUIRES: !done().
  void Skip() { ++next_; }

  // Consumes `keyword` and the `values` arguments after it, and returns true. Returns false and
  // consumes nothing if the next argument is a different word, if values are missing, or if another
  // option of `group` has been taken.
  bool Take(std::string_view keyword, std::size_t values, Group* group = nullptr) {
    if (next_ + values >= args_.size() || !protocol::Is(Peek(), keyword)) return false;
    if (group != nullptr) {
      if (!group->taken.empty() && group->taken != keyword) return false;
      group->taken = keyword;
    }
    next_ += 1 + values;
    return true;
  }
  bool TakeFlag(std::string_view keyword, Group* group = nullptr) {
    return Take(keyword, 0, group);
  }
  bool TakeValue(std::string_view keyword, Group* group = nullptr) {
    return Take(keyword, 1, group);
  }

  // Return the most recently consumed argument and its index. After TakeValue, that argument is the
  // option's value.
  std::string_view value() const { return args_[index()]; }
  std::size_t index() const { return next_ - 1; }

 private:
  const protocol::Arguments args_;
  std::size_t next_;
};

}  // namespace beachdb::service
