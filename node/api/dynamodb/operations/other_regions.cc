#include "node/api/dynamodb/operations/other_regions.h"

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

// Of "arn:aws:dynamodb:REGION:...". Empty for a name.
std::string_view RegionOfArn(std::string_view arn) {
  if (TableNameIn(arn) == arn) return {};
  for (int part = 0; part < 3; ++part) arn.remove_prefix(arn.find(':') + 1);
  return arn.substr(0, arn.find(':'));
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

// The client reads the stream at this endpoint.
Answer WithOwnStream(const Request& request, const table::Definition& definition, const std::string& described) {
  json::value answer = *ParseJson(described);
  if (!answer.is_object()) return Fail(table::MalformedRecord());
  json::value& table = answer.get_object()["Table"];
  if (!table.is_object()) return Fail(table::MalformedRecord());
  for (const char* member : {"LatestStreamLabel", "LatestStreamArn"}) table.get_object().erase(member);
  if (const std::string& label = definition.latest_stream_label; !label.empty()) {
    table.get_object()["LatestStreamLabel"] = label;
    table.get_object()["LatestStreamArn"] = request.ArnOfStream(definition.name, label);
  }
  return json::serialize(answer);
}

}  // namespace

bool IsAboutOneReplica(std::string_view operation) {
  constexpr std::string_view kOperations[] = {"DescribeTable",
                                              "UpdateTable",
                                              "DeleteTable",
                                              "TagResource",
                                              "UntagResource",
                                              "ListTagsOfResource",
                                              "DescribeContinuousBackups",
                                              "UpdateContinuousBackups"};
  return std::ranges::count(kOperations, operation) > 0;
}

Async<std::optional<Answer>> AskOtherRegion(Request* request) {
  table::ReplicaHandler* const replicas = request->env->replicas;
  const std::string_view of_arn = RegionOfArn((*request)[request->members.front().name].text());
  const std::string site(!of_arn.empty() ? of_arn : request->caller->names_region ? request->caller->region : "");
  if (!request->caller->only_table.empty() || (*request)["ReplicaUpdates"] || !replicas->IsOtherSite(site))
    co_return std::nullopt;
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/!request->only_reads);
  if (!table && table.error().code != Errc::kNotFound) co_return Fail(table.error());
  if (!table || !(*table)->definition.highest_rank) co_return std::nullopt;
  const std::optional<table::Replication>& replication = (*table)->definition.replication;
  const bool has_replica = replication && replication->shared.At(site) != nullptr;
  // Libraries describe their tables when an application starts, which must not depend on another site.
  const bool describes = request->operation == "DescribeTable";
  if (!has_replica && describes) co_return std::nullopt;
  const std::string& name = (*table)->definition.name;
  if (!has_replica || request->operation == "DeleteTable") {
    co_return Invalid(
        "The request names the region {0}, but has reached another site of table {1}: name that site's region, or send "
        "the request to the endpoint of {0}",
        site, name);
  }
  if (Status may = request->only_reads ? Status() : request->Authorize(Permission::kReplicateTable, name); !may)
    co_return Fail(std::move(may.error()));
  table::SiteRequest forwarded{site, name, std::string(request->operation), json::serialize(*request->body)};
  const TimePoint now = request->env->clock->Now();
  const Result<Bytes> answer =
      co_await replicas->RunAtSite(*table, std::move(forwarded), now + (request->deadline - now) / (describes ? 2 : 1));
  if (answer) {
    Answer there = DecodeAnswerOfSite(site, *answer);
    if (there && describes) there = WithOwnStream(*request, (*table)->definition, *there);
    co_return there;
  }
  if (describes) co_return std::nullopt;
  co_return Fail(Errc::kUnavailable,
                 fmt::format("The request names the region {}, but {}", site, answer.error().message));
}

Bytes EncodeForOtherSite(const Answer& answer) {
  return table::Encode(answer ? AnswerOfSite{*answer}
                              : AnswerOfSite{answer.error().message, std::string(TypeOf(answer.error()))});
}

}  // namespace dynamo::dynamodb
