#include "node/api/dynamodb/dispatcher.h"

#include <boost/json/monotonic_resource.hpp>
#include <optional>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/metered_tables.h"
#include "node/api/dynamodb/operations/other_services.h"
#include "node/api/dynamodb/regions/other_regions.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

constexpr std::string_view kTargetPrefix = "DynamoDB_20120810.", kStreamsPrefix = "DynamoDBStreams_20120810.";
constexpr size_t kSmallRequestBytes = 16u << 10;

// The other operations of DynamoDB, which the metric counts by name.
// clang-format off
constexpr std::string_view kOperationsNotOffered[] = {
    "CancelBulkOperation", "CreateGlobalTable", "DescribeBulkOperation", "DisableKinesisStreamingDestination",
    "EnableKinesisStreamingDestination", "ImportTable", "ListBulkOperations",
    "PutResourcePolicy", "SearchVectors", "StartBulkPutItems", "UpdateGlobalTable", "UpdateGlobalTableSettings",
    "UpdateKinesisStreamingDestination", "UpdateTableReplicaAutoScaling",
};
// clang-format on

// An item that is nested a little too deeply gets the error for items.
json::parse_options ParseOptions() {
  json::parse_options options;
  options.max_depth = 8 * table::kNestingMax;
  return options;
}

// The place of the quote that ends the text which begins at `begin`, or the size of `body`.
size_t EndOfText(std::string_view body, size_t begin) {
  for (size_t quote = body.find('"', begin); quote != std::string_view::npos; quote = body.find('"', quote + 1)) {
    const size_t backslashes = quote - 1 - body.find_last_not_of('\\', quote - 1);
    if (backslashes % 2 == 0) return quote;
  }
  return body.size();
}

// What the values of the JSON take in a tree and on the parser's stack, without their texts.
size_t BytesOfTree(std::string_view body) {
  size_t marks = 0;
  for (size_t i = 0; i < body.size(); ++i) {
    const char c = body[i];
    if (c == '"') i = EndOfText(body, i + 1);
    marks += c == ',' || c == ':' || c == '[';
  }
  return marks * 3 * sizeof(json::value);
}

// On its way to the owners, an item is in memory several times.
Async<Status> AwaitMemoryForBody(Request* request, std::string_view body) {
  constexpr size_t kCopies = 6, kTreeBytesMax = 96u << 20;
  const size_t tree_bytes = BytesOfTree(body);
  const BodyBudget* const budget = request->env->limits.response_memory;
  if (tree_bytes > std::min(kTreeBytesMax, budget != nullptr ? budget->bytes_max() : SIZE_MAX))
    co_return Invalid("The request has too many values; send fewer items at a time, or raise memory-budget-bytes");
  co_return co_await request->AwaitMemory(tree_bytes + kCopies * body.size());
}

// A denial has its line already.
void AuditEnd(const std::optional<AuditedChange>& change, const Answer& answer) {
  if (!change) return;
  const std::string_view outcome = answer ? kAuditOk : AuditOutcomeOf(answer.error());
  if (outcome != kAuditDenied) change->End(outcome);
}

enum class Access : uint8_t { kReads, kWritesItems, kManages };

}  // namespace

struct Dispatcher::Operation {
  std::string_view name;
  std::span<const ShapeMember> members;
  Async<Answer> (*run)(Request*);
  Reach reach;
  Access access = Access::kManages;

  bool only_reads() const { return access == Access::kReads; }
};

Dispatcher::Dispatcher(const ApiEnv* env) : env_(env), parser_({}, ParseOptions()) {
  if (env->replicas == nullptr) return;
  env->replicas->SetApi({env->volumes_encrypted, std::bind_front(&Dispatcher::ServeSite, this),
                         [](const table::Definition& table) { return IsProtected(SettingsOf(table)); }});
}

const Dispatcher::Operation* Dispatcher::Find(std::string_view target) {
  using enum Reach;
  using enum Access;
  static constexpr Operation kOfKms{"DescribeKey", {}, DescribeKey, kThisSite, kReads};
  static constexpr Operation kOperations[] = {
      {"GetItem", shapes::kGetItem, GetItem, kItems, kReads},
      {"PutItem", shapes::kPutItem, PutItem, kItems, kWritesItems},
      {"UpdateItem", shapes::kUpdateItem, UpdateItem, kItems, kWritesItems},
      {"DeleteItem", shapes::kDeleteItem, DeleteItem, kItems, kWritesItems},
      {"Query", shapes::kQuery, ReadItems, kItems, kReads},
      {"Scan", shapes::kScan, ReadItems, kItems, kReads},
      {"BatchGetItem", shapes::kBatchGetItem, BatchGetItem, kItems, kReads},
      {"BatchWriteItem", shapes::kBatchWriteItem, BatchWriteItem, kItems, kWritesItems},
      {"TransactWriteItems", shapes::kTransactWriteItems, TransactWriteItems, kItems, kWritesItems},
      {"TransactGetItems", shapes::kTransactGetItems, TransactGetItems, kItems, kReads},
      {"ExecuteStatement", shapes::kExecuteStatement, ExecuteStatement, kItems, kWritesItems},
      {"BatchExecuteStatement", shapes::kBatchExecuteStatement, BatchExecuteStatement, kItems, kWritesItems},
      {"ExecuteTransaction", shapes::kExecuteTransaction, ExecuteTransaction, kItems, kWritesItems},
      {"GetRecords", shapes::kGetRecords, GetRecords, kItems, kReads},
      {"GetShardIterator", shapes::kGetShardIterator, GetShardIterator, kItems, kReads},
      {"DescribeStream", shapes::kDescribeStream, DescribeStream, kItems, kReads},
      {"ListStreams", shapes::kListStreams, ListStreams, kAnyReplica, kReads},
      {"CreateTable", shapes::kCreateTable, CreateTable, kThisSite},
      {"UpdateTable", shapes::kUpdateTable, UpdateTable, kNamedReplica},
      {"DeleteTable", shapes::kOnlyTable, DeleteTable, kThisSite},
      {"DescribeTable", shapes::kOnlyTable, DescribeTable, kNamedReplica, kReads},
      {"ListTables", shapes::kListTables, ListTables, kThisSite, kReads},
      {"UpdateTimeToLive", shapes::kUpdateTimeToLive, UpdateTimeToLive, kAnyReplica},
      {"DescribeTimeToLive", shapes::kOnlyTable, DescribeTimeToLive, kAnyReplica, kReads},
      {"TagResource", shapes::kTagResource, ChangeTags, kNamedReplica},
      {"UntagResource", shapes::kUntagResource, ChangeTags, kNamedReplica},
      {"ListTagsOfResource", shapes::kListTagsOfResource, ListTagsOfResource, kNamedReplica, kReads},
      {"DescribeContinuousBackups", shapes::kOnlyTable, DescribeContinuousBackups, kNamedReplica, kReads},
      {"UpdateContinuousBackups", shapes::kUpdateContinuousBackups, UpdateContinuousBackups, kNamedReplica},
      {"RestoreTableToPointInTime", shapes::kRestoreTableToPointInTime, RestoreTableToPointInTime, kThisSite},
      {"RestoreTableFromBackup", shapes::kRestoreTableFromBackup, RestoreTableFromBackup, kThisSite},
      {"CreateBackup", shapes::kCreateBackup, CreateBackup, kThisSite},
      {"DescribeBackup", shapes::kOnlyBackup, DescribeBackup, kItems, kReads},
      {"DeleteBackup", shapes::kOnlyBackup, DeleteBackup, kItems},
      {"ListBackups", shapes::kListBackups, ListBackups, kThisSite, kReads},
      {"ExportTableToPointInTime", shapes::kExportTable, ExportTableToPointInTime, kThisSite},
      {"DescribeExport", shapes::kOnlyExport, DescribeExport, kItems, kReads},
      {"ListExports", shapes::kListExports, ListExports, kThisSite, kReads},
      {"DescribeContributorInsights", shapes::kDescribeContributorInsights, ContributorInsights, kAnyReplica, kReads},
      {"UpdateContributorInsights", shapes::kUpdateContributorInsights, ContributorInsights, kAnyReplica},
      {"GetResourcePolicy", shapes::kGetResourcePolicy, ResourcePolicy, kAnyReplica, kReads},
      {"DeleteResourcePolicy", shapes::kDeleteResourcePolicy, ResourcePolicy, kAnyReplica},
      {"DescribeKinesisStreamingDestination", shapes::kOnlyTable, DescribeKinesisStreamingDestination, kAnyReplica,
       kReads},
      {"ListContributorInsights", {}, ListNothing, kThisSite, kReads},
      {"ListImports", {}, ListNothing, kThisSite, kReads},
      {"ListGlobalTables", {}, ListNothing, kThisSite, kReads},
      {"DescribeImport", shapes::kOnlyImport, FindNothing, kThisSite, kReads},
      {"DescribeGlobalTable", shapes::kOnlyGlobalTable, FindNothing, kThisSite, kReads},
      {"DescribeGlobalTableSettings", shapes::kOnlyGlobalTable, FindNothing, kThisSite, kReads},
      {"DescribeTableReplicaAutoScaling", shapes::kOnlyTable, DescribeTableReplicaAutoScaling, kAnyReplica, kReads},
      {"DescribeLimits", {}, DescribeLimits, kThisSite, kReads},
      {"DescribeEndpoints", {}, DescribeEndpoints, kThisSite, kReads},
  };
  if (target == kDescribeKeyTarget) return &kOfKms;
  if (!target.starts_with(kTargetPrefix) && !target.starts_with(kStreamsPrefix)) return nullptr;
  const Operation* const found = std::ranges::find(kOperations, target.substr(target.find('.') + 1), &Operation::name);
  return found == std::end(kOperations) ? nullptr : found;
}

bool Dispatcher::MayOnlyRead(std::string_view target) {
  const Operation* const operation = Find(target);
  return operation != nullptr && (operation->only_reads() || operation->run == ExecuteStatement);
}

bool Dispatcher::ConcernsNoItems(std::string_view target) {
  const Operation* const operation = Find(target);
  return operation != nullptr && operation->reach != Reach::kItems;
}

Async<Answer> Dispatcher::Serve(std::string_view target, std::string body, const Caller* caller) {
  const TimePoint began = env_->clock->Now();
  if (const Operation* const operation = Find(target)) {
    Answer answer = co_await Run(operation, std::move(body), caller);
    Count(operation->name, answer, env_->clock->Now() - began);
    co_return answer;
  }
  const std::string_view* const known = std::ranges::find(kOperationsNotOffered, target.substr(target.find('.') + 1));
  const bool is_known = known != std::end(kOperationsNotOffered);
  Answer refusal = Refuse("UnknownOperationException",
                          is_known ? fmt::format("{} is not supported", *known)
                                   : fmt::format("The header X-Amz-Target names no operation: '{}'", target));
  Count(is_known ? *known : "unknown", refusal, Duration(0));
  co_return refusal;
}

Async<Bytes> Dispatcher::ServeSite(table::SiteRequest request) {
  if (request.operation == kAskForEncryption) co_return EncodeForOtherSite(TellEncryption(*env_));
  const std::string target = std::string(kTargetPrefix) + request.operation;
  const Operation* const operation = Find(target);
  if (operation == nullptr || operation->reach != Reach::kNamedReplica)
    co_return EncodeForOtherSite(Invalid("Another site cannot ask for this operation"));
  const Caller caller{.only_table = std::move(request.table), .requester = {.api = "site", .client = request.site}};
  co_return EncodeForOtherSite(co_await Serve(target, std::move(request.body), &caller));
}

Async<Answer> Dispatcher::Run(const Operation* operation, std::string body, const Caller* caller) {
  ItemAudit items(env_->audit, &caller->requester, operation->name);
  MeteredTables tables(*env_, &throughput_, &items, operation->name);
  if (caller->user != nullptr) {
    if (Status admitted = tables.Admit(*caller->user, !operation->only_reads()); !admitted)
      co_return Fail(std::move(admitted.error()));
  }
  Request request(env_, &tables, caller, operation->name, operation->members);
  if (body.size() > kSmallRequestBytes) {
    if (Status room = co_await AwaitMemoryForBody(&request, body); !room) {
      tables.OnError(room.error(), !operation->only_reads(), /*table_name=*/"");
      co_return Fail(std::move(room.error()));
    }
  }
  json::monotonic_resource arena(body.size() + 1024);
  Result<json::value> parsed = Parse(body, &arena);
  std::string().swap(body);
  if (!parsed) co_return Fail(std::move(parsed.error()));
  if (Status valid = CheckShape(shapes::Structure("", operation->members), &*parsed); !valid)
    co_return Fail(std::move(valid.error()));
  request.body = *parsed;
  request.deadline = env_->tables->NewDeadline();
  request.only_reads = operation->only_reads();
  std::optional<AuditedChange> change;
  if (operation->access == Access::kManages) change = AuditManagement(request);
  std::optional<Answer> of_other_site;
  if (operation->reach != Reach::kItems && NamesOtherSite(request))
    of_other_site = co_await AnswerForOtherSite(&request, operation->reach);
  if (of_other_site) {
    AuditEnd(change, *of_other_site);
    co_return *std::move(of_other_site);
  }
  Answer answer = co_await operation->run(&request);
  if (!answer && co_await request.MayBeOutdated(answer.error().code)) answer = co_await operation->run(&request);
  // Only a read fails for lack of memory for its answer, so no write runs twice.
  if (!answer && co_await request.AwaitMissedMemory()) answer = co_await operation->run(&request);
  AuditEnd(change, answer);
  if (!items.lines().empty()) {
    Status audited = co_await audit_batches_.Write(items.lines());
    const bool has_had_no_effect = !answer && answer.error().code == Errc::kUnavailable;
    if (!audited && !has_had_no_effect) co_return Fail(std::move(audited.error()));
  }
  if (answer) co_return answer;
  tables.OnError(answer.error(), !request.only_reads, request.table_name());
  if (auto* const exception = std::any_cast<Exception>(&answer.error().detail);
      exception != nullptr && exception->throttling)
    exception->throttling->resource = request.ArnOf(exception->throttling->resource);
  co_return answer;
}

Result<json::value> Dispatcher::Parse(std::string_view body, json::storage_ptr memory) {
  if (body.starts_with("\xef\xbb\xbf")) body.remove_prefix(3);
  if (body.starts_with("\x1f\x8b")) return Refuse("SerializationException", "Compressed requests are not supported");
  std::optional<json::parser> own;
  json::parser& parser = body.size() <= kSmallRequestBytes ? parser_ : own.emplace(json::storage_ptr(), ParseOptions());
  parser.reset(std::move(memory));
  boost::system::error_code error;
  const size_t read = parser.write(body, error);
  if (!error) return parser.release();
  parser.reset();
  if (error == json::error::too_deep) return Fail(table::NestedTooDeeply());
  return Refuse("SerializationException",
                fmt::format("The request is not JSON in UTF-8: {} at byte {}", error.message(), read));
}

void Dispatcher::Count(std::string_view operation, const Answer& answer, Duration latency) {
  const std::string_view outcome = answer ? "ok" : TypeOf(answer.error());
  Samples& samples = samples_[{operation, outcome}];
  if (samples.requests == nullptr) {
    Labels labels{{"operation", std::string(operation)}};
    samples.latency = &env_->metrics->histogram("dynamo_dynamodb_latency_seconds",
                                                "Latency of the requests of DynamoDB clients.", labels);
    labels.emplace_back("outcome", outcome);
    samples.requests =
        &env_->metrics->counter("dynamo_dynamodb_requests_total", "Number of requests of DynamoDB clients.", labels);
  }
  samples.requests->Add();
  samples.latency->Record(latency);
}

}  // namespace dynamo::dynamodb
