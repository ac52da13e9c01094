#include "node/api/dynamodb/regions/other_regions.h"

#include <boost/json/serialize.hpp>

#include "node/api/dynamodb/errors.h"
#include "node/api/http/json_text.h"
#include "node/core/table/item/codec.h"
#include "node/env/handler/replica_handler.h"

namespace dynamo::dynamodb {
namespace {

struct AnswerOfSite {
  std::string text;        // JSON, or the message of the error.
  std::string error = {};  // Its type.

  static auto Fields(auto& self) { return std::tie(self.text, self.error); }
};

struct NamedSite {
  enum class By : uint8_t { kArn, kSignature };

  std::string name;
  By by;
};

std::optional<NamedSite> OtherSiteIn(const Request& request) {
  const Regions regions = request.regions();
  const std::string_view member = request.members.empty() ? "" : request.members.front().name;
  const bool is_source = member == "SourceTableArn";
  const bool names_table = is_source || member == "TableName" || member == "TableArn" || member == "ResourceArn";
  const std::string_view of_arn = names_table ? RegionOfArn(request[member].text()) : "";
  if (regions.IsElsewhere(of_arn)) return NamedSite{std::string(of_arn), NamedSite::By::kArn};
  // The signature of a restore says where the new table is to be.
  if (!of_arn.empty() && !is_source) return std::nullopt;
  // The clients of a lost site may keep its region.
  if (regions.MeaningOf(request.caller->region) != Regions::Meaning::kOtherSite) return std::nullopt;
  return NamedSite{request.caller->region, NamedSite::By::kSignature};
}

Answer Misdirected(const Request& request, const NamedSite& site) {
  return request.regions().Misdirected(site.by == NamedSite::By::kArn ? "ARN" : "signature", site.name);
}

Answer DecodeAnswerOfSite(const std::string& site, const Bytes& encoded) {
  Result<AnswerOfSite> answer = table::Decode<AnswerOfSite>(encoded);
  if (!answer || (answer->error.empty() && !ParseJson(answer->text))) return Fail(table::MalformedRecord());
  if (answer->error.empty()) return std::move(answer->text);
  std::string message = fmt::format("At site {}: {}", site, answer->text);
  for (const std::string_view type :
       {"ValidationException", "ResourceNotFoundException", "ResourceInUseException", "LimitExceededException",
        "TableNotFoundException", "ContinuousBackupsUnavailableException", "SerializationException"}) {
    if (type == answer->error) return Refuse(type, std::move(message));
  }
  return Fail(Errc::kUnavailable, std::move(message));
}

// The table has a replica at the site.
Async<std::optional<Answer>> PassOn(Request* request, table::TablePtr table, std::string site) {
  const std::string& name = table->definition.name;
  if (!request->only_reads) {
    for (const Permission needed : {Permission::kManageTable, Permission::kReplicateTable}) {
      if (Status may = request->Authorize(needed, name); !may) co_return Fail(std::move(may.error()));
    }
  }
  // Libraries describe their tables when an application starts, which must not depend on another site.
  const bool describes = request->operation == "DescribeTable";
  const TimePoint now = request->env->clock->Now();
  const TimePoint deadline = now + (request->deadline - now) / (describes ? 2 : 1);
  table::SiteRequest passed{site, name, std::string(request->operation), json::serialize(*request->body)};
  const Result<Bytes> answer = co_await request->env->replicas->RunAtSite(table, std::move(passed), deadline);
  if (answer) co_return DecodeAnswerOfSite(site, *answer);
  if (describes) co_return std::nullopt;
  co_return Fail(Errc::kUnavailable,
                 fmt::format("The request names the region {}, but {}", site, answer.error().message));
}

Async<std::optional<Answer>> AnswerForNamedReplica(Request* request, table::TablePtr table, NamedSite site) {
  const table::Definition& own = table->definition;
  if (own.replication && own.replication->shared.At(site.name) != nullptr)
    co_return co_await PassOn(request, table, site.name);
  const bool describes = request->operation == "DescribeTable";
  if (describes && request->regions().StandsIn(own, site.name)) co_return std::nullopt;
  // The settings of a replica that was deleted are not those of this one.
  const bool reads_here = request->only_reads && (describes || !own.highest_rank);
  if (reads_here && site.by == NamedSite::By::kSignature) co_return std::nullopt;
  co_return Misdirected(*request, site);
}

}  // namespace

bool NamesOtherSite(const Request& request) {
  return request.caller->only_table.empty() && OtherSiteIn(request).has_value();
}

Async<std::optional<Answer>> AnswerForOtherSite(Request* request, Reach reach) {
  const std::optional<NamedSite> site = OtherSiteIn(*request);
  if (!site) co_return std::nullopt;
  // The list of replicas is the same at all of them.
  if (request->operation == "UpdateTable" && (*request)["ReplicaUpdates"]) reach = Reach::kAnyReplica;
  const bool is_signed_read = request->only_reads && site->by == NamedSite::By::kSignature;
  if (is_signed_read && reach != Reach::kNamedReplica) co_return std::nullopt;
  // Applications create their tables at each start, and expect ResourceInUseException.
  const bool may_exist = request->operation == "CreateTable" && site->by == NamedSite::By::kSignature;
  if (reach == Reach::kThisSite && !may_exist) co_return Misdirected(*request, *site);

  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/false);
  if (!table && table.error().code != Errc::kNotFound) co_return Fail(table.error());
  if (!table && is_signed_read) co_return std::nullopt;
  if (!table) co_return Misdirected(*request, *site);
  if (reach == Reach::kNamedReplica) co_return co_await AnswerForNamedReplica(request, *table, *site);
  if (may_exist || request->regions().StandsIn((*table)->definition, site->name)) co_return std::nullopt;
  co_return Misdirected(*request, *site);
}

Async<Status> CheckReplicasAreEncrypted(Request* request, table::TablePtr table) {
  const table::Definition& own = table->definition;
  if (!own.replication) co_return Status{};
  for (const table::ListedReplica& replica : own.replication->shared.replicas) {
    if (replica.id == own.replication->self) continue;
    table::SiteRequest question{replica.site, own.name, std::string(kAskForEncryption), "{}"};
    const Result<Bytes> sent =
        co_await request->env->replicas->RunAtSite(table, std::move(question), request->deadline);
    if (!sent) co_return Fail(Errc::kUnavailable, "Encryption needs all replicas, but " + sent.error().message);
    if (const Answer answer = DecodeAnswerOfSite(replica.site, *sent); !answer) {
      co_return Invalid("SSESpecification needs volumes-encrypted, and this release, at the sites of all replicas. {}",
                        answer.error().message);
    }
  }
  co_return Status{};
}

Answer TellEncryption(const ApiEnv& env) {
  if (env.volumes_encrypted) return "{}";
  return Invalid("The node lacks that setting");
}

Bytes EncodeForOtherSite(const Answer& answer) {
  return table::Encode(answer ? AnswerOfSite{*answer}
                              : AnswerOfSite{answer.error().message, std::string(TypeOf(answer.error()))});
}

}  // namespace dynamo::dynamodb
