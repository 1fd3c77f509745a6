#include "service/jobs/libraries.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <iterator>

#include "base/hash.h"
#include "service/jobs/job_options.h"
#include "service/keyspace.h"

namespace beachdb::service {
namespace {

// ---- the members of a JSON object ---------------------------------------------------------------

constexpr std::string_view kJsonSpace = " \t\r\n";

std::string_view HeadOf(std::string_view element) { return element.substr(0, kExaminedBytes); }
std::string_view TailOf(std::string_view element) {
  return element.substr(element.size() - std::min(element.size(), kExaminedBytes));
}

std::string_view WithoutLeadingSpace(std::string_view text) {
  return text.substr(std::min(text.size(), text.find_first_not_of(kJsonSpace)));
}

// Checks only the ends of the element, so it also accepts an object that is malformed inside.
bool LooksLikeJsonObject(std::string_view element) {
  const std::string_view head = WithoutLeadingSpace(HeadOf(element)), tail = TailOf(element);
  if (!head.starts_with('{')) return false;
  const std::string_view inside = WithoutLeadingSpace(head.substr(1));
  const std::size_t last = tail.find_last_not_of(kJsonSpace);
  return (inside.starts_with('"') || inside.starts_with('}')) && last != std::string_view::npos &&
         tail[last] == '}';
}

enum class JsonWalk : std::uint8_t { kFromStart, kFromEnd };

// Returns the position of the other quote of the string that has one at `quote`, or npos.
std::size_t OtherQuoteOf(std::string_view text, std::size_t quote, JsonWalk walk) {
  for (;;) {
    quote =
        walk == JsonWalk::kFromStart ? text.find('"', quote + 1) : text.substr(0, quote).rfind('"');
    if (quote == std::string_view::npos) return quote;
    std::size_t backslashes = 0;
    while (backslashes < quote && text[quote - backslashes - 1] == '\\') ++backslashes;
    if (backslashes % 2 == 0) return quote;
  }
}

// Calls visit(depth, name, rest) for the members in `text`, which is the start or the end of a JSON
// object, until it returns false. The object's own members have depth 1. `rest` is the text from
// the member's value on.
void VisitJsonMembers(std::string_view text, JsonWalk walk, const auto& visit) {
  const std::ptrdiff_t step = walk == JsonWalk::kFromStart ? 1 : -1;
  std::ptrdiff_t depth = 0;
  for (std::size_t at = step > 0 ? 0 : text.size() - 1; at < text.size();
       at += static_cast<std::size_t>(step)) {
    const char c = text[at];
    if (c == '{' || c == '[') depth += step;
    if (c == '}' || c == ']') depth -= step;
    if (c != '"') continue;
    const std::size_t other = OtherQuoteOf(text, at, walk);
    if (other == std::string_view::npos) return;
    const std::size_t open = std::min(at, other), close = std::max(at, other);
    at = other;
    const std::string_view rest = WithoutLeadingSpace(text.substr(close + 1));
    if (rest.starts_with(':') &&
        !visit(depth, text.substr(open + 1, close - open - 1), rest.substr(1)))
      return;
  }
}

// The members that identify the jobs of the libraries.
struct JobMembers {
  bool is_whole_task() const { return has_delivery_info && !delivery_tag.empty() && is_task; }
  void Note(std::ptrdiff_t depth, std::string_view name, std::string_view rest);

  bool has_class = false;
  bool has_args = false;
  bool has_jid = false;
  bool has_retry = false;
  bool has_queue = false;
  bool has_delivery_info = false;
  bool is_task = false;  // Celery's results and the replies to its remote control are no tasks.
  std::string_view delivery_tag;
};

void JobMembers::Note(std::ptrdiff_t depth, std::string_view name, std::string_view rest) {
  if (depth > 2) return;
  has_class = has_class || (depth == 1 && name == "class");
  has_args = has_args || (depth == 1 && name == "args");
  has_jid = has_jid || (depth == 1 && name == "jid");
  has_retry = has_retry || (depth == 1 && name == "retry");
  has_queue = has_queue || (depth == 1 && name == "queue");
  has_delivery_info = has_delivery_info || name == "delivery_info";
  is_task = is_task || name == "task" || name == "reply_to";
  if (name != "delivery_tag") return;
  rest = WithoutLeadingSpace(rest);
  if (rest.starts_with('"')) rest.remove_prefix(1);
  const std::size_t end = rest.find_first_of("\",}");
  if (end != std::string_view::npos) delivery_tag = rest.substr(0, end);
}

// Celery puts its properties after the body, and Sidekiq may put the class after the arguments.
JobMembers JobMembersOf(std::string_view object) {
  JobMembers members;
  const std::string_view head = HeadOf(object), tail = TailOf(object);
  const bool is_small = head.size() == object.size();
  const auto mentions = [&](std::string_view word) {
    return memmem(tail.data(), tail.size(), word.data(), word.size()) != nullptr ||
           (!is_small && memmem(head.data(), head.size(), word.data(), word.size()) != nullptr);
  };
  if (!mentions("\"delivery_tag\"") && !mentions("\"class\"") &&
      (is_small || !mentions("\"retry\"")))
    return members;
  const auto note = [&members](std::ptrdiff_t depth, std::string_view name, std::string_view rest) {
    members.Note(depth, name, rest);
    return !members.is_whole_task();
  };
  VisitJsonMembers(tail, JsonWalk::kFromEnd, note);
  if (!is_small && !members.is_whole_task()) VisitJsonMembers(head, JsonWalk::kFromStart, note);
  return members;
}

// ---- the libraries ------------------------------------------------------------------------------

struct ExaminedElement {
  std::string_view key;
  types::Type type;
  std::string_view bytes;
  JobMembers members;
};

// `scope` keeps the jobs of applications with different key prefixes apart.
std::uint64_t IdentityOfJob(std::string_view scope, std::string_view name) {
  return (Hash64(scope) * 31 + Hash64(HeadOf(name)) + name.size()) | 1;
}

// Returns the part of the key before `word`, if that is empty or ends with a separator.
std::optional<std::string_view> KeyPrefixBefore(std::string_view key, std::string_view word) {
  constexpr std::size_t kPrefixBytesMax = 256;  // The search is repeated for each element.
  const std::size_t at = key.substr(0, kPrefixBytesMax).find(word);
  if (at == std::string_view::npos || (at > 0 && key[at - 1] != ':' && key[at - 1] != '}'))
    return std::nullopt;
  return key.substr(0, at);
}

std::optional<ElementTraits> RecognizeCelery(const ExaminedElement& element) {
  const JobMembers& members = element.members;
  if (!members.has_delivery_info || members.delivery_tag.empty()) return std::nullopt;
  return ElementTraits{ElementKind::kJob, IdentityOfJob("celery", members.delivery_tag),
                       members.is_task ? Recording::kUsual : Recording::kUnexpected};
}

// HSET unacked TAG MESSAGE. The key may have a prefix, and users often append a name to it.
std::optional<std::uint64_t> RecordOfCelery(Arguments args) {
  if (args.size() != 4 || args[1].find("unacked") == std::string_view::npos) return std::nullopt;
  return IdentityOfJob("celery", args[2]);
}

std::optional<ElementTraits> RecognizeRq(const ExaminedElement& element) {
  const std::optional<std::string_view> prefix = KeyPrefixBefore(element.key, "rq:queue:");
  if (!prefix || element.type != types::Type::kList) return std::nullopt;
  return ElementTraits{ElementKind::kJob, IdentityOfJob(*prefix, element.bytes),
                       Recording::kAlways};
}

// HSET rq:job:ID ... status started ... is the last write before the job runs. RQ enters the job
// into rq:wip:NAME earlier, but it then forks, and marks the job as failed if the server is gone.
std::optional<std::uint64_t> RecordOfRq(Arguments args) {
  constexpr std::string_view kJob = "rq:job:";
  const std::string_view key = ClientKey(args[1]);
  const std::optional<std::string_view> prefix = KeyPrefixBefore(key, kJob);
  for (std::size_t i = 2; prefix && i + 1 < args.size(); i += 2) {
    if (args[i] == "status" && args[i + 1] == "started")
      return IdentityOfJob(*prefix, key.substr(prefix->size() + kJob.size()));
  }
  return std::nullopt;
}

std::optional<ElementTraits> RecognizeSidekiq(const ExaminedElement& element) {
  const JobMembers& members = element.members;
  // A job that has failed may hide its class and jid between large arguments and a long error.
  const bool begins_like_job =
      element.bytes.size() > kExaminedBytes && members.has_retry && members.has_queue;
  if (!members.has_args || !(begins_like_job || (members.has_class && members.has_jid)))
    return std::nullopt;
  return ElementTraits{ElementKind::kJob};
}

bool IsJobOfSidekiq(std::string_view element) {
  return LooksLikeJsonObject(element) &&
         RecognizeSidekiq({{}, types::Type::kList, element, JobMembersOf(element)});
}

// A job of Resque has no ID, so its text is its identity.
std::optional<ElementTraits> RecognizeResque(const ExaminedElement& element) {
  if (!element.members.has_class || !element.members.has_args) return std::nullopt;
  const std::optional<std::string_view> prefix = KeyPrefixBefore(element.key, "queue:");
  return ElementTraits{ElementKind::kJob, prefix ? IdentityOfJob(*prefix, element.bytes) : 0};
}

// SET resque:worker:NAME {"queue":...,"run_at":...,"payload":JOB}
std::optional<std::uint64_t> RecordOfResque(Arguments args) {
  constexpr std::string_view kPayload = "\"payload\":";
  if (args.size() != 3 || !args[2].starts_with("{\"queue\":")) return std::nullopt;
  const std::optional<std::string_view> prefix = KeyPrefixBefore(ClientKey(args[1]), "worker:");
  const std::size_t at = HeadOf(args[2]).find(kPayload);
  if (!prefix || at == std::string_view::npos || !args[2].ends_with('}')) return std::nullopt;
  std::string_view job = args[2].substr(at + kPayload.size());
  job.remove_suffix(1);
  if (job.starts_with(' ')) job.remove_prefix(1);
  return IdentityOfJob(*prefix, job);
}

struct QueueLibrary {
  std::string_view name;
  std::array<std::string_view, 3> usual_keys = {};  // Celery's queues have no common pattern.
  std::optional<ElementTraits> (*recognize)(const ExaminedElement&) = nullptr;
  std::string_view record_command = {};
  std::optional<std::uint64_t> (*find_record)(Arguments) = nullptr;
};

// The first row that recognizes an element decides. Huey's jobs are opaque.
constexpr QueueLibrary kQueueLibraries[] = {
    {"rq", {"rq:queue:*"}, RecognizeRq, "hset", RecordOfRq},
    {"celery", {}, RecognizeCelery, "hset", RecordOfCelery},
    {"sidekiq", {"queue:*", "schedule", "retry"}, RecognizeSidekiq},
    {"resque", {"resque:queue:*"}, RecognizeResque, "set", RecordOfResque},
    {"huey", {"huey.redis.*", "huey.schedule.*"}}};

}  // namespace

ElementTraits Recognize(std::string_view client_key, types::Type type, std::string_view element) {
  const bool is_object = LooksLikeJsonObject(element);
  const ExaminedElement examined{client_key, type, element,
                                 is_object ? JobMembersOf(element) : JobMembers()};
  for (const QueueLibrary& library : kQueueLibraries) {
    if (library.recognize == nullptr) continue;
    if (const std::optional<ElementTraits> job = library.recognize(examined)) return *job;
  }
  return {is_object && type == types::Type::kList ? ElementKind::kMessage : ElementKind::kOpaque};
}

bool IsQueueOfRq(std::string_view client_key) {
  return KeyPrefixBefore(client_key, "rq:queue:").has_value();
}

std::optional<std::uint64_t> FindJobRecord(const CommandSpec& spec, Arguments args) {
  for (const QueueLibrary& library : kQueueLibraries) {
    if (spec.name != library.record_command) continue;
    if (const std::optional<std::uint64_t> identity = library.find_record(args)) return identity;
  }
  return std::nullopt;
}

bool PushesJob(const JobQueues& named, const CommandSpec& spec, Arguments args) {
  if (!spec.has(kPushes) || named.is_off()) return false;
  const std::string_view key = ClientKey(args[1]);
  if (spec.name == "rpush" && IsJobOfSidekiq(args[2])) return false;
  return named.Matches(key) || std::ranges::any_of(args.subspan(2), [key](std::string_view each) {
           return Recognize(key, types::Type::kList, each).kind == ElementKind::kJob;
         });
}

std::vector<std::string_view> UsualKeysOf(std::string_view library) {
  std::vector<std::string_view> patterns;
  const auto* const row = std::ranges::find(kQueueLibraries, library, &QueueLibrary::name);
  if (row == std::end(kQueueLibraries)) return patterns;
  std::ranges::remove_copy(row->usual_keys, std::back_inserter(patterns), std::string_view());
  return patterns;
}

}  // namespace beachdb::service
