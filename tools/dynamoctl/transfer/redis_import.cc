#include "tools/dynamoctl/transfer/redis_import.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <climits>
#include <deque>
#include <map>
#include <optional>
#include <ostream>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/error_phrases.h"
#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/name_list.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/ordered_work.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/progress.h"
#include "tools/dynamoctl/retries.h"
#include "tools/dynamoctl/transfer/redis_key_copier.h"
#include "tools/dynamoctl/transfer/redis_source.h"
#include "tools/dynamoctl/transfer/redis_values.h"

namespace dynamo::ctl {
namespace {

constexpr const char* kOnlySomeDatabases = "only databases 0 to 15 and 100 to 115 are supported";
constexpr int kSourceDatabasesMax = 1024;  // INFO tells about those beyond.
// A node runs the keys of one connection one after the other.
constexpr size_t kConnections = 32;
// The source is in use, and may allow few clients. One more connection lists its keys.
constexpr size_t kSourceConnections = 8;
constexpr size_t kKeysAtOnce = 10;
constexpr const char* kNamesAtOnce = "1000";
// Listings that begin again because the source may be another process.
constexpr int kListingRestartsMax = 10;
constexpr uint64_t kFailedKeysMax = 100;

// The number of keys in the databases from `first` on, by lines of INFO such as "db5:keys=12,expires=0".
std::optional<uint64_t> KeysInInfo(std::string_view info, int first, const std::vector<int>& except) {
  if (info.find("# Keyspace") == std::string_view::npos) return std::nullopt;
  constexpr std::string_view kLine = "\ndb", kCount = ":keys=";
  const char* end = info.data() + info.size();
  uint64_t all = 0;
  for (size_t at = info.find(kLine); at != std::string_view::npos; at = info.find(kLine, at + 1)) {
    int database = 0;
    const auto number = std::from_chars(info.data() + at + kLine.size(), end, database);
    if (number.ec != std::errc() || database < first || std::ranges::count(except, database) > 0) continue;
    uint64_t keys = 0;
    if (!std::string_view(number.ptr, end).starts_with(kCount) ||
        std::from_chars(number.ptr + kCount.size(), end, keys).ec != std::errc()) {
      return std::nullopt;
    }
    all += keys;
  }
  return all;
}

// Whether this reply to SELECT says that there is no such database, and so none with a higher number.
bool IsNoSuchDatabase(std::string_view refusal) {
  return refusal.starts_with("ERR DB index is out of range") || refusal.starts_with("ERR invalid DB index") ||
         refusal.starts_with("ERR SELECT is not allowed in cluster mode");
}

class RedisImporter {
 public:
  RedisImporter(const Settings& settings, const RedisImport& import, ImportCounts* counts)
      : settings_(settings),
        import_(import),
        counts_(counts),
        retries_(import.retry),
        progress_(settings.terminal, "keys"),
        source_(import.source),
        work_(kConnections, [this] { return NewCopier(); }, [this](const Done& done) { Take(done); }) {}

  Status Copy() {
    if (Status ready = CheckTarget(); !ready) return ready;
    if (Status reached = CheckSource(); !reached) return reached;
    if (Status asked = WarnOfCluster(); !asked) return asked;
    if (Status asked = WarnOfEviction(); !asked) return asked;
    Status copied = import_.source.database ? AddDatabase(*import_.source.database) : FindDatabases();
    for (const int database : databases_) {
      if (copied && state_) copied = CopyDatabase(database);
      if (copied && state_) copied = CheckOwnersOfSource();
    }
    work_.Finish();
    if (copied && state_) copied = CheckLinkOfReplica();
    if (copied && state_) copied = CheckQuorumsOfSource();
    for (const auto& [kind, some] : unsupported_) {
      Report(fmt::format("{} {}{} not copied, for example {}: only strings, hashes and sets are supported", some.count,
                         kind, some.count == 1 ? " was" : "s were", some.example));
    }
    return state_ ? copied : state_;
  }

 private:
  // Keys of a kind that the store lacks.
  struct Unsupported {
    uint64_t count = 0;
    std::string example;
  };
  // What became of some keys.
  struct Done {
    int database = 0;
    std::vector<ImportedKey> keys = {};
    Status state = {};
    size_t bytes = 0;
  };
  struct Page {
    std::string cursor;
    std::vector<RedisReply> names;
  };

  KeyCopier NewCopier() {
    if (sources_.size() < kSourceConnections) sources_.emplace_back(import_.source, &link_);
    return {import_, &gates_, &sources_[copiers_++ % kSourceConnections]};
  }

  void Report(const std::string& line) {
    progress_.Clear();
    *settings_.err << MessageText(line) << '\n';
  }

  // The reply can be an error.
  Result<RedisReply> Ask(RedisClient& client, int database, const RedisCommand& command) {
    auto replies = retries_.Run([&] { return client.Run(database, {command}); });
    if (!replies) return Fail(replies.error());
    return std::move(replies->front());
  }

  Status CheckTarget() {
    RedisClient target(import_.target);
    const int wanted = import_.TargetOf(import_.source.database.value_or(0));
    const int database = redis::IsDatabase(wanted) ? wanted : redis::kDatabases - 1;
    const auto reply =
        retries_.RunForKey([&] { return target.Run(database, {{"EXISTS", "0"}}); }).map([](const auto& replies) {
          return replies.front();
        });
    // Other keys may have a quorum.
    if (reply ? reply->kind == RedisReply::Kind::kNumber : reply.error().code == Errc::kQuorumUnmet)
      return CheckIsNode(target, database);
    // The source may have no keys in database 0.
    if (reply && !import_.source.database && reply->text.starts_with("NOPERM")) return CheckIsNode(target, database);
    if (reply) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("{}: {}", import_.target.server.host, Unexpected("EXISTS", *reply)));
    }
    const bool silent = reply.error().As<RedisClient::NoResponse>() != nullptr;
    if (silent) return Fail(reply.error().code, reply.error().message + " with --redis-port");
    const bool of_key = phrase::NamesKeyOfType(reply.error().message, redis::TypeOfDatabase(database));
    return Fail(reply.error().code, (of_key ? "a test read from the cluster failed: " : "") + reply.error().message);
  }

  // The source often has the usual port on the node's machine. No node refuses INFO, and each gives its name.
  Status CheckIsNode(RedisClient& target, int database) {
    const auto info = Ask(target, database, {"INFO", "server"});
    if (!info) return Fail(info.error());
    const std::string name = FieldOfInfo(info->text, "dynamo_node_name");
    const std::string id = FieldOfInfo(info->text, "dynamo_node_id");
    const bool of_store = !name.empty();
    gates_.first_databases_are_consistent = FieldOfInfo(info->text, "dynamo_policy") == "consistent";
    if (of_store && !ObjectClient(settings_.http).IsOfAnotherCluster(name, id)) return {};
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("the port {} at {} belongs to {}, not to the node: specify the node's Redis port with --redis-port",
                    import_.target.server.port, import_.target.server.host,
                    of_store ? "another cluster" : "a Redis server"));
  }

  // A server that misses a client certificate may end the connection without a reason.
  Status CheckSource() {
    Status checked = CheckLinkOfReplica();
    if (checked || !IsTransient(checked.error().code)) return checked;
    if (import_.source.server.tls && import_.source.tls.certificate_file.empty()) {
      checked.error().message += "; if it asks for a client certificate, give --source-tls-cert and --source-tls-key";
    }
    return checked;
  }

  Status WarnOfCluster() {
    const auto info = Ask(source_, import_.source.database.value_or(0), {"INFO", "cluster"});
    if (!info) return Fail(info.error());
    if (FieldOfInfo(info->text, "cluster_enabled") == "1" && FieldOfInfo(info->text, "lists_all_keys") != "1")
      Report("dynamoctl: the source is one node of a Redis Cluster, and has only its own keys: import each primary");
    return {};
  }

  Status WarnOfEviction() {
    const auto info = Ask(source_, import_.source.database.value_or(0), {"INFO", "memory"});
    if (!info) return Fail(info.error());
    const std::string policy = FieldOfInfo(info->text, "maxmemory_policy");
    if (policy.empty() || policy == "noeviction" || FieldOfInfo(info->text, "maxmemory") == "0") return {};
    Report(
        fmt::format("dynamoctl: the source evicts keys ({}), but the store evicts none and refuses writes once its "
                    "disks are full: set a time to live on every cache key",
                    LineText(policy)));
    return {};
  }

  // The source may be a cluster of this store, whose SCAN shows what the owners that are up have. It tells of that
  // on the connection that has listed.
  Status CheckOwnersOfSource() {
    const auto info = Ask(source_, import_.source.database.value_or(0), {"INFO", "keyspace"});
    if (!info) return Fail(info.error());
    if (FieldOfInfo(info->text, "keyspace_no_majority") != "1" || std::exchange(owners_reported_, true)) return {};
    Report(fmt::format("dynamoctl: at the source, {}", kListedInPart));
    ++counts_->failed;
    return {};
  }

  // A cluster of this store names the databases whose reads may miss writes. `databases_` has the empty ones, too.
  Status CheckQuorumsOfSource() {
    const auto info = Ask(source_, import_.source.database.value_or(0), {"INFO", "replication"});
    if (!info) return Fail(info.error());
    std::vector<int> stale;
    for (const int database : databases_) {
      if (FieldOfInfo(info->text, fmt::format("stale_reads_db{}", database)) != "1") continue;
      const auto used = MayHaveKeys(database);
      if (!used) return Fail(used.error());
      if (*used) stale.push_back(database);
    }
    if (stale.empty()) return {};
    Report(
        fmt::format("dynamoctl: the source reads database {} with R + W <= N, so keys may be outdated or missing: "
                    "import from its HTTP port, with --type redis",
                    fmt::join(stale, ", ")));
    ++counts_->failed;
    return {};
  }

  // Also reports what the copiers' connections have found, once.
  Status CheckLinkOfReplica() {
    const int database = import_.source.database.value_or(0);
    if (Status checked = retries_.Run([&] { return CheckSourceLink(source_, database, &link_); }); !checked)
      return checked;
    if (link_ == SourceLink::kSound || std::exchange(link_reported_, true)) return {};
    const bool refused = link_ == SourceLink::kReplicaDoesNotTell;
    Report(
        fmt::format("dynamoctl: the source is a replica that {}, so its keys may be outdated or missing: import from "
                    "the master, or {}",
                    refused ? "does not show whether it is connected to its master" : "is not connected to its master",
                    refused ? "allow the user to run INFO (+info)" : "send the replica REPLICAOF NO ONE"));
    ++counts_->failed;
    return {};
  }

  // Whether the source is known to be the process that it was at the last call.
  Result<bool> IsSameSource(int database) {
    const auto info = Ask(source_, database, {"INFO", "server"});
    if (!info) return Fail(info.error());
    source_connection_ = source_.connections();
    source_refuses_info_ = info->kind == RedisReply::Kind::kError;
    const std::string before = std::exchange(source_run_, FieldOfInfo(info->text, "run_id"));
    return !before.empty() && before == source_run_;
  }

  // A cursor is valid only in the process that has given it: after a restart or a failover it would skip keys.
  Result<RedisReply> AskForPage(int database, std::string cursor) {
    for (;;) {
      auto reply = Ask(source_, database, {"SCAN", cursor, "COUNT", kNamesAtOnce});
      if (!reply || source_.connections() == source_connection_) return reply;
      const uint64_t of_reply = source_.connections();
      const auto same = IsSameSource(database);
      if (!same) return Fail(same.error());
      if (Status checked = *same ? Status() : CheckLinkOfReplica(); !checked) return Fail(checked.error());
      if (*same || (cursor == "0" && of_reply == source_connection_)) return reply;
      const char* advice = source_refuses_info_ ? "; to detect restarts, allow the user to run INFO (+info)" : "";
      if (++listing_restarts_ > kListingRestartsMax) {
        return Fail(Errc::kCorrupt,
                    fmt::format("the source keeps ending the connection that lists its keys, and may have restarted{}",
                                advice));
      }
      Report(fmt::format("The source may have restarted{}. Database {} is listed again; keys may be counted twice.",
                         advice, database));
      cursor = "0";
    }
  }

  // kCorrupt: the source does not list the database.
  Result<Page> Scan(int database, const std::string& cursor) {
    auto reply = AskForPage(database, cursor);
    if (!reply) return Fail(reply.error());
    if (reply->items.size() != 2 || reply->items[0].kind != RedisReply::Kind::kText ||
        !IsValue(*KindNamed("set"), reply->items[1])) {
      return Fail(Errc::kCorrupt, Unexpected("SCAN", *reply));
    }
    return Page{std::move(reply->items[0].text), std::move(reply->items[1].items)};
  }

  // By a listing, since DBSIZE is an estimate in some servers. What cannot be listed may have keys.
  Result<bool> MayHaveKeys(int database) {
    for (std::string cursor = "0";;) {
      const auto page = Scan(database, cursor);
      if (!page && page.error().code != Errc::kCorrupt) return Fail(page.error());
      if (!page || !page->names.empty()) return true;
      cursor = page->cursor;
      if (cursor == "0") return false;
    }
  }

  Status AddDatabase(int database) {
    const auto size = Ask(source_, database, {"DBSIZE"});
    if (!size) return Fail(size.error());
    if (redis::IsDatabase(import_.TargetOf(database))) {
      databases_.push_back(database);
      keys_ += static_cast<double>(size->number);
      return {};
    }
    const auto used = size->number > 0 ? Result<bool>(true) : MayHaveKeys(database);
    if (!used) return Fail(used.error());
    if (!*used) return {};
    Report(fmt::format("{} not copied from database {}: {}",
                       size->number > 0 ? CountText(size->number, "key was", "keys were") : "The keys were", database,
                       kOnlySomeDatabases));
    counts_->failed += static_cast<uint64_t>(std::max<int64_t>(1, size->number));
    return {};
  }

  Result<std::optional<std::string>> RefusalOf(int database) {
    return retries_.Run([&] { return source_.Select(database); });
  }

  // Some servers accept each SELECT and ignore it: they show keys in a database that no Redis can have.
  Result<bool> HasOneKeyspace() {
    const auto refusal = RefusalOf(INT_MAX);
    if (!refusal) return Fail(refusal.error());
    return *refusal ? Result<bool>(false) : MayHaveKeys(INT_MAX);
  }

  Status FindDatabases() {
    if (Status added = AddDatabase(0); !added) return added;
    const auto one = HasOneKeyspace();
    if (!one) return Fail(one.error());
    if (*one) return {};
    for (int database = 1; database < kSourceDatabasesMax; ++database) {
      const auto refusal = RefusalOf(database);
      if (!refusal) return Fail(refusal.error());
      if (*refusal && !IsNoSuchDatabase(**refusal)) return ReportDatabasesFrom(database, **refusal);
      if (*refusal) return database < redis::kFirstConsistentDatabase ? FindConsistentDatabases() : Status();
      if (Status added = AddDatabase(database); !added) return added;
    }
    return ReportDatabasesFrom(kSourceDatabasesMax, kOnlySomeDatabases);
  }

  // In a cluster of this store they follow a gap.
  Status FindConsistentDatabases() {
    const auto refusal = RefusalOf(redis::kFirstConsistentDatabase);
    if (!refusal) return Fail(refusal.error());
    if (*refusal && IsNoSuchDatabase(**refusal)) return {};
    return ReportDatabasesFrom(redis::kFirstConsistentDatabase, "the source does not let the user list them");
  }

  // A node lets clients select the consistent databases also while their bucket type does not exist.
  Result<bool> IsOpen(int database) {
    const auto refusal = RefusalOf(database);
    if (!refusal) return Fail(refusal.error());
    if (*refusal || database < redis::kFirstConsistentDatabase) return !refusal->has_value();
    const auto page = Ask(source_, database, {"SCAN", "0", "COUNT", "1"});
    if (!page) return Fail(page.error());
    return page->kind != RedisReply::Kind::kError;
  }

  // Counts the databases that cannot be selected as failed, unless INFO shows that they are empty. A user's rights can
  // name single ones.
  Status ReportDatabasesFrom(int first, const std::string& why) {
    std::vector<int> allowed;
    for (int database = first; database < redis::kFirstConsistentDatabase + redis::kDatabases; ++database) {
      const auto open = redis::IsDatabase(database) ? IsOpen(database) : Result<bool>(false);
      if (!open) return Fail(open.error());
      if (!*open) continue;
      if (Status added = AddDatabase(database); !added) return added;
      allowed.push_back(database);
    }
    const auto info = Ask(source_, 0, {"INFO", "keyspace"});
    if (!info) return Fail(info.error());
    const auto keys = KeysInInfo(info->text, first, allowed);
    if (keys == 0) return {};
    std::string which = fmt::format("databases {} and above", first);
    if (!allowed.empty()) which += fmt::format(", except {},", fmt::join(allowed, ", "));
    Report(keys ? fmt::format("{} in {} {} not copied: {}", CountText(*keys, "key"), which, *keys == 1 ? "was" : "were",
                              why)
                : fmt::format("The {} could not be checked: {}; if only database 0 is in use, end the address with /0",
                              which, why));
    counts_->failed += keys.value_or(1);
    return {};
  }

  Status CopyDatabase(int database) {
    for (std::string cursor = "0";;) {
      auto page = Scan(database, cursor);
      if (!page && page.error().code != Errc::kCorrupt) return Fail(page.error());
      if (!page) {
        Report(fmt::format("dynamoctl: database {} could not be listed: {}", database, page.error().message));
        ++counts_->failed;
        return {};
      }
      for (size_t begin = 0; begin < page->names.size(); begin += kKeysAtOnce) {
        std::vector<ImportedKey> some;
        for (size_t i = begin; i < std::min(page->names.size(), begin + kKeysAtOnce); ++i) {
          some.push_back({.name = std::move(page->names[i].text)});
        }
        const std::string subject = some.front().name;
        work_.Add(subject, 0, [this, database, some = std::move(some)](KeyCopier& copier) {
          Done done{database, some};
          done.state = CopyKeys(copier, database, done.keys);
          return done;
        });
        if (!state_) return {};
      }
      cursor = page->cursor;
      if (cursor == "0") return {};
    }
  }

  // Runs on several threads. After a failure each key goes alone, so that one cannot hold up the others.
  Status CopyKeys(KeyCopier& copier, int database, std::span<ImportedKey> keys) {
    if (stopped_) return {};
    if (copier.Copy(database, keys)) {
      stalled_keys_ = 0;
      return {};
    }
    for (ImportedKey* key : OpenKeys(keys)) {
      const Status copied =
          retries_.Separate().RunForKey([&] { return stopped_ ? Status() : copier.Copy(database, {key, 1}); });
      if (copied) continue;
      const Errc code = copied.error().code;
      const bool alone = code == Errc::kTooLarge || code == Errc::kQuorumUnmet ||
                         (IsTransient(code) && ++stalled_keys_ < kConnections && copier.Reaches(key->name));
      if (!alone) {
        stopped_ = true;
        return copied;
      }
      key->End(code == Errc::kQuorumUnmet ? ImportedKey::Fate::kNoQuorum : ImportedKey::Fate::kFailed,
               (code == Errc::kTooLarge ? "it is too large: " : "") + copied.error().message);
    }
    return {};
  }

  void Count(int database, const ImportedKey& key) {
    const int target = import_.TargetOf(database);
    const auto name = [&] {
      return fmt::format("{}/{}/{}", redis::TypeOfDatabase(target), target, LineText(key.name));
    };
    switch (key.fate) {
      case ImportedKey::Fate::kOpen: return;  // The import has stopped.
      case ImportedKey::Fate::kGone: ++counts_->gone; return;
      case ImportedKey::Fate::kWritten: ++counts_->written; return;
      case ImportedKey::Fate::kUnchanged: ++counts_->unchanged; return;
      case ImportedKey::Fate::kKept: ++counts_->kept; return;
      case ImportedKey::Fate::kUnsupported:
        if (Unsupported& all = unsupported_[key.reason]; all.count++ == 0) all.example = name();
        break;
      case ImportedKey::Fate::kFailed: ++failures_; [[fallthrough]];
      case ImportedKey::Fate::kForbidden:
      case ImportedKey::Fate::kNoQuorum:
      case ImportedKey::Fate::kFieldsExpire: Report(fmt::format("dynamoctl: {}: {}", name(), key.reason)); break;
    }
    ++counts_->failed;
  }

  void Take(const Done& done) {
    for (const ImportedKey& key : done.keys) {
      progress_.Step(keys_ > 0 ? std::min(1.0, ++taken_ / keys_) : 0);
      Count(done.database, key);
    }
    if (state_) state_ = done.state;
    if (state_ && failures_ >= kFailedKeysMax && counts_->written + counts_->unchanged + counts_->kept == 0) {
      state_ = Fail(Errc::kCorrupt, fmt::format("the import was stopped because the first {} keys failed", failures_));
      stopped_ = true;
    }
  }

  const Settings& settings_;
  const RedisImport& import_;
  ImportCounts* counts_;
  Retries retries_;
  Progress progress_;
  std::vector<int> databases_;  // To be copied.
  double keys_ = 0, taken_ = 0;
  uint64_t failures_ = 0;
  std::atomic<SourceLink> link_ = SourceLink::kSound;
  bool link_reported_ = false, owners_reported_ = false;
  std::map<std::string, Unsupported> unsupported_;
  Status state_;
  std::atomic<bool> stopped_ = false;
  // Keys in a row that failed for all the time of retries. Many of them mean that a server is at fault.
  std::atomic<size_t> stalled_keys_ = 0;
  RedisClient source_;
  uint64_t source_connection_ = 0;  // The one on which `source_run_` was read.
  std::string source_run_;          // Its run_id; empty: unknown.
  bool source_refuses_info_ = false;
  int listing_restarts_ = 0;
  CopierGates gates_;
  std::deque<SharedSource> sources_;
  size_t copiers_ = 0;
  OrderedWork<KeyCopier, Done> work_;  // Last, since its threads use the others.
};

}  // namespace

Status ImportRedis(const Settings& settings, const RedisImport& import, ImportCounts* counts) {
  return RedisImporter(settings, import, counts).Copy();
}

}  // namespace dynamo::ctl
