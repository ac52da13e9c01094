#include "tools/dynamoctl/tables/table_transfer.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json/serialize.hpp>
#include <map>

#include "common/base/text.h"
#include "node/core/table/definition.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/tables/export_folder.h"
#include "tools/dynamoctl/tables/key_sample.h"
#include "tools/dynamoctl/tables/position_tag.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// The answers to DescribeTable and DescribeTimeToLive, in one object.
Result<json::value> DefinitionAt(const TableAddress& address, Retries* retries) {
  TableClient client(&address, retries);
  Result<json::value> definition = client.Call("DescribeTable");
  if (!definition) return definition;
  if (const std::string state = StringIn(MemberOf(*definition, "Table"), "TableStatus");
      state == "CREATING" || state == "DELETING")
    return Fail(Errc::kConflict, fmt::format("table {} at {} is {}; repeat the command when that has ended",
                                             address.table, address.server.text(), state));
  Result<json::value> ttl = client.Call("DescribeTimeToLive");
  if (!ttl) return ttl;
  definition->get_object()["TimeToLiveDescription"] = MemberOf(*ttl, "TimeToLiveDescription");
  return definition;
}

// A Scan or a write goes on in a new table of the same name.
Status CheckSameTable(const TableAddress& address, Retries* retries, const json::value& definition) {
  const Result<json::value> now = TableClient(&address, retries).Call("DescribeTable");
  if (!now) return Fail(now.error());
  if (MemberOf(MemberOf(*now, "Table"), "TableId") == MemberOf(MemberOf(definition, "Table"), "TableId")) return {};
  return Fail(Errc::kConflict, fmt::format("table {} at {} was deleted and created again meanwhile; repeat the command",
                                           address.table, address.server.text()));
}

Status ScanSameTable(const TableAddress& address, Retries* retries, const json::value& definition, double rate,
                     const std::function<Status(json::value)>& take) {
  const Status scanned = ScanTable(address, retries, rate, take), same = CheckSameTable(address, retries, definition);
  return same || (!scanned && same.error().code != Errc::kConflict) ? scanned : same;
}

// Under a wrong key, different items of the source are one item of the table.
Status CheckItemCount(TableClient client, uint64_t wanted) {
  json::object request{{"Select", "COUNT"}, {"ConsistentRead", true}};
  for (uint64_t found = 0;;) {
    const Result<json::value> page = client.Call("Scan", request);
    if (!page) return Fail(page.error());
    boost::system::error_code counts_as_zero;
    found += MemberOf(*page, "Count").to_number<uint64_t>(counts_as_zero);
    if (found >= wanted) return {};
    if ((request["ExclusiveStartKey"] = MemberOf(*page, "LastEvaluatedKey")).is_object()) continue;
    return Fail(Errc::kConflict, fmt::format("table {} has only {} of {} items; unless the others were deleted or have "
                                             "expired meanwhile, the table has another key than the source",
                                             client.table(), found, wanted));
  }
}

json::object CreationOfIndex(const json::value& index) {
  json::object chosen;
  for (const char* name : {"IndexName", "KeySchema", "Projection"}) chosen[name] = MemberOf(index, name);
  return chosen;
}

bool HasSame(const json::array& list, const json::value& wanted, std::string_view member) {
  return std::ranges::any_of(
      list, [&](const json::value& each) { return MemberOf(each, member) == MemberOf(wanted, member); });
}

// Without global indexes, which refuse the items that are older than they are and do not fit their keys.
json::object CreationOf(const json::value& table) {
  json::array keys = ArrayIn(table, "KeySchema"), indexes, attributes;
  json::object request{{"KeySchema", keys}, {"BillingMode", "PAY_PER_REQUEST"}};
  for (const json::value& index : ArrayIn(table, "LocalSecondaryIndexes")) {
    indexes.push_back(CreationOfIndex(index));
    for (const json::value& key : ArrayIn(index, "KeySchema")) keys.push_back(key);
  }
  for (const json::value& defined : ArrayIn(table, "AttributeDefinitions")) {
    if (HasSame(keys, defined, "AttributeName")) attributes.push_back(defined);
  }
  request["AttributeDefinitions"] = std::move(attributes);
  if (!indexes.empty()) request["LocalSecondaryIndexes"] = std::move(indexes);
  return request;
}

// "customer (S), placed (N)"
std::string KeyTextOf(const json::value& table) {
  std::map<std::string, std::string> types;
  for (const json::value& defined : ArrayIn(table, "AttributeDefinitions"))
    types[StringIn(defined, "AttributeName")] = StringIn(defined, "AttributeType");
  std::string text;
  for (const json::value& key : ArrayIn(table, "KeySchema"))
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", StringIn(key, "AttributeName"),
                        types[StringIn(key, "AttributeName")]);
  return text;
}

// Empty: items do not expire.
std::string TtlAttributeOf(const json::value& definition) {
  const json::value& ttl = MemberOf(definition, "TimeToLiveDescription");
  return StringIn(ttl, "TimeToLiveStatus").starts_with("ENABL") ? StringIn(ttl, "AttributeName") : "";
}

// kConflict: the two definitions contradict each other in a key, an index or the TTL.
Status CheckFits(const json::value& source, const json::value& target) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  if (like.is_null()) return {};
  if (KeyTextOf(like) != KeyTextOf(table))
    return Fail(Errc::kConflict, fmt::format("table {} has the key {}, but the source has the key {}",
                                             StringIn(table, "TableName"), KeyTextOf(table), KeyTextOf(like)));
  const bool names_ttl = !MemberOf(source, "TimeToLiveDescription").is_null();
  if (const std::string ttl = TtlAttributeOf(target); names_ttl && !ttl.empty() && ttl != TtlAttributeOf(source))
    return Fail(Errc::kConflict,
                fmt::format("the table's TTL on {} would delete items that the source keeps; disable it first", ttl));
  for (const json::value& defined : ArrayIn(table, "AttributeDefinitions")) {
    const json::array& wanted = ArrayIn(like, "AttributeDefinitions");
    if (HasSame(wanted, defined, "AttributeName") && std::ranges::count(wanted, defined) == 0)
      return Fail(Errc::kConflict, fmt::format("the index key {} has another type than in the source",
                                               StringIn(defined, "AttributeName")));
  }
  const auto comparable = [](const json::value& index) {
    const json::value& projection = MemberOf(index, "Projection");
    std::set<std::string> included;
    for (const json::value& name : ArrayIn(projection, "NonKeyAttributes")) included.insert(json::serialize(name));
    return std::tuple(ArrayIn(index, "KeySchema"), StringIn(projection, "ProjectionType"), included);
  };
  for (const char* kind : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
    for (const json::value& index : ArrayIn(table, kind)) {
      const std::string name = StringIn(index, "IndexName");
      const auto differs = [&](const json::value& other) {
        return StringIn(other, "IndexName") == name && comparable(other) != comparable(index);
      };
      if (std::ranges::any_of(ArrayIn(like, kind), differs))
        return Fail(Errc::kConflict,
                    fmt::format("the index {} has another key or projection than in the source", name));
    }
  }
  return {};
}

// Returns the definition in the store. `like`: the source's table; null: unknown.
Result<json::value> FindOrCreate(const TableAddress& target, Retries* retries, const json::value& like) {
  Result<json::value> there = DefinitionAt(target, retries);
  if (!there && there.error().code == Errc::kNotFound) {
    if (like.is_null())
      return Fail(
          Errc::kNotFound,
          fmt::format("there is no table {}; create it first, because the export does not name its key", target.table));
    Result<json::value> created = TableClient(&target, retries).Call("CreateTable", CreationOf(like));
    there = DefinitionAt(target, retries);
    if (!there && !created) return created;
  }
  return there;
}

// Adds the global indexes and the TTL of the source, and says what else the table lacks. Both are definitions.
Status CompleteTable(TableClient client, const json::value& source, const json::value& target, std::ostream& notes) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  const auto note = [&](const std::string& text) {
    PrintMessage(notes, fmt::format("table {} {}", client.table(), text));
  };
  if (MemberOf(MemberOf(like, "StreamSpecification"), "StreamEnabled") == true &&
      MemberOf(table, "StreamSpecification").is_null())
    note("lacks the source's stream; enable it with UpdateTable before you switch over");
  if (MemberOf(like, "DeletionProtectionEnabled") == true && MemberOf(table, "DeletionProtectionEnabled") != true)
    note("lacks the source's deletion protection; enable it with UpdateTable");
  for (const json::value& index : ArrayIn(like, "LocalSecondaryIndexes")) {
    if (!HasSame(ArrayIn(table, "LocalSecondaryIndexes"), index, "IndexName"))
      note("lacks the source's local index " + StringIn(index, "IndexName"));
  }
  for (const json::value& index : ArrayIn(like, "GlobalSecondaryIndexes")) {
    if (HasSame(ArrayIn(table, "GlobalSecondaryIndexes"), index, "IndexName") ||
        StringIn(index, "IndexStatus") == "DELETING")
      continue;
    json::object request;
    request["AttributeDefinitions"] = ArrayIn(like, "AttributeDefinitions");
    request["GlobalSecondaryIndexUpdates"].emplace_array().emplace_back(nullptr).emplace_object()["Create"] =
        CreationOfIndex(index);
    if (auto added = client.Call("UpdateTable", std::move(request)); !added) {
      // The answer to an earlier attempt may have been lost.
      const json::value now = client.Call("DescribeTable").value_or(nullptr);
      if (!HasSame(ArrayIn(MemberOf(now, "Table"), "GlobalSecondaryIndexes"), index, "IndexName"))
        return Fail(std::move(added.error()));
    }
    note(fmt::format("builds its global index {}; dynamoctl table describe shows when that is ACTIVE",
                     StringIn(index, "IndexName")));
  }
  const std::string wanted = TtlAttributeOf(source);
  if (!like.is_null() && MemberOf(source, "TimeToLiveDescription").is_null() && TtlAttributeOf(target).empty())
    note("has no TTL, because an export of a point in time names none; UpdateTimeToLive enables one");
  if (wanted.empty() || wanted == TtlAttributeOf(target)) return {};
  json::object request;
  request["TimeToLiveSpecification"] = {{"Enabled", true}, {"AttributeName", wanted}};
  const Status set = client.Call("UpdateTimeToLive", std::move(request)).map([](const auto&) {});
  return set || client.Call("DescribeTimeToLive").map(TtlAttributeOf) == wanted ? Status() : set;
}

// `table`: the description of the table in the store.
Status CopyFiles(const ExportManifest& manifest, const json::value& table, double rate, ItemWriter* writer) {
  std::optional<KeySample> sample;
  if (!manifest.incremental && manifest.definition.is_null()) sample.emplace(table);
  const auto judge_sample = [&] {
    if (const std::string doubt = sample ? sample->Doubt() : ""; !doubt.empty()) writer->Report(doubt);
    sample.reset();
  };
  Status state;
  Pace pace(rate);
  uint64_t done = 0;
  for (const ExportManifest::File& file : manifest.files) {
    const uint64_t end = done + file.items;
    bool has_lines = file.items > 0;
    const Status read = ReadExportFile(file, manifest.incremental, [&](Result<ItemChange> change) {
      pace.AwaitTurn();
      has_lines = true;
      done = std::min(done + 1, end);
      if (change && sample) sample->Add(change->item);
      if (sample && sample->is_full()) judge_sample();
      if (!change) writer->AddFailure(change.error().message);
      if (change)
        state = writer->Add(*std::move(change), static_cast<double>(done) / static_cast<double>(manifest.items + 1));
      return state.has_value();
    });
    if (!state) break;
    // AWS writes a file for each empty partition, too. No item is lost with it.
    if (!read && has_lines)
      writer->AddFailure(fmt::format("{} ({} not imported)", read.error().message, CountText(end - done, "item")),
                         std::max<uint64_t>(1, end - done));
    done = end;
  }
  judge_sample();
  return state;
}

// A running table or a chain of exports.
struct TableSource {
  std::optional<TableAddress> address;
  std::vector<ExportManifest> chain;  // Of a running table, one with only the definition.
};

Status CheckHasFiles(const ExportManifest& manifest) {
  for (const ExportManifest::File& file : manifest.files) {
    if (Status there = CheckIsThere(file, manifest.incremental); !there && file.items > 0) return there;
  }
  return {};
}

Result<TableSource> OpenExports(const admin::Endpoint& source, bool ignores_order, std::ostream& notes) {
  const Result<std::shared_ptr<ExportPlace>> place = IsS3Url(source.url) ? ExportsInS3(source) : LocalExports();
  if (!place) return Fail(place.error());
  std::vector<std::string> warnings;
  Result<std::vector<ExportManifest>> chain = ReadExportManifests(*place, source.url);
  if (chain) chain = ChainOf(*std::move(chain), ignores_order, &warnings);
  if (!chain) return Fail(std::move(chain.error()));
  for (const std::string& warning : warnings) PrintMessage(notes, "warning: " + warning);
  // A missing file is a gap for the exports after it.
  if (chain->size() > 1 && !ignores_order) {
    for (const ExportManifest& manifest : *chain) {
      if (Status whole = CheckHasFiles(manifest); !whole) return Fail(std::move(whole.error()));
    }
  }
  return TableSource{{}, *std::move(chain)};
}

Result<TableSource> OpenSource(const admin::Endpoint& source, bool ignores_order, Retries* retries,
                               std::ostream& notes) {
  if (!IsTableUrl(source.url) && !IsS3Url(source.url) && source.url.contains("://")) {
    return Fail(Errc::kInvalidArgument,
                "the source of a table is dynamodb://HOST[:PORT]/TABLE, or a folder on this host or an s3:// URL with "
                "an export");
  }
  if (!IsTableUrl(source.url)) return OpenExports(source, ignores_order, notes);
  const Result<TableAddress> address = AddressOfSource(source);
  if (!address) return Fail(address.error());
  return DefinitionAt(*address, retries).map([&](json::value read) {
    return TableSource{*address, {ExportManifest{.files = {}, .definition = std::move(read)}}};
  });
}

// Fills one table that exists. All references outlive it.
class TableImport {
 public:
  TableImport(const Settings& settings, const TableTransfer& transfer, const ImportOptions& options,
              const TableAddress& target, const json::value& definition, Retries* of_source, Retries* of_store)
      : settings_(settings),
        transfer_(transfer),
        options_(options),
        target_(target),
        definition_(definition),
        of_source_(of_source),
        of_store_(of_store),
        tag_(Client(), MemberOf(definition, "Table"), settings.err) {}

  Status Run(const TableSource& source, bool is_empty, ImportCounts* counts) {
    const std::vector<ExportManifest>& chain = source.chain;
    const Result<size_t> first = FindStart(chain, is_empty);
    if (!first) return Fail(first.error());
    if (*first > 0)
      Say(fmt::format("skipping {}, since the table has the state of {}; --ignore-order imports all again",
                      CountText(*first, "export"), ExportTimeText(position_->time)));
    for (size_t i = *first; i < chain.size(); ++i) {
      if (chain.size() > 1) Say("importing " + ExportText(chain[i]));
      ImportCounts own;
      Status done = Step(source.address, chain[i], &own);
      for (const auto count : {&ImportCounts::written, &ImportCounts::unchanged, &ImportCounts::kept,
                               &ImportCounts::failed, &ImportCounts::deleted})
        counts->*count += own.*count;
      if (!done) return done;
      if (own.failed > 0 && i + 1 < chain.size() && !transfer_.ignores_order)
        return Fail(Errc::kCorrupt,
                    fmt::format("the import of {} is incomplete, so the later exports were not imported: "
                                "see the messages above, or go on with --ignore-order",
                                ExportText(chain[i])));
    }
    return {};
  }

 private:
  TableClient Client() const { return {&target_, of_store_}; }
  void Say(const std::string& text) const { PrintMessage(*settings_.err, text); }

  // For incremental exports and a table with items of unknown age.
  Status CheckMayOverwrite() {
    if (transfer_.ignores_order) return {};
    // No import of this user leaves a note if the tag cannot be written.
    if (Status written = tag_.Write(PositionTag::NoPosition::kUnknown); !written) return written;
    if (tag_.is_refused()) return {};
    return Fail(Errc::kConflict,
                "the table has items but no note of an import, so the incremental exports may overwrite newer items; "
                "a tool such as Terraform may have removed the tag dynamo:imported-until. To import all the same, add "
                "--ignore-order");
  }

  // Reads the position, and returns the index of the first export to import.
  Result<size_t> FindStart(const std::vector<ExportManifest>& chain, bool is_empty) {
    if (!chain.front().window) return 0;
    Result<PositionTag::Note> noted = tag_.Read();
    if (!noted) return Fail(noted.error());
    // A table that was emptied starts anew.
    if (is_empty && !chain.front().incremental) noted = PositionTag::NoPosition::kUnknown;
    const bool replaces = options_.existing == Existing::kReplace && !chain.front().incremental;
    if (const auto* const none = std::get_if<PositionTag::NoPosition>(&*noted)) {
      if (*none == PositionTag::NoPosition::kBegun) return 0;
      const bool overwrites = !is_empty && chain.back().incremental && !replaces;
      if (Status may = overwrites ? CheckMayOverwrite() : Status(); !may) return Fail(std::move(may.error()));
      // The repetition of an interrupted import finds items, too.
      return tag_.Write(PositionTag::NoPosition::kBegun).map([] { return size_t{0}; });
    }
    position_ = std::get<ImportPosition>(*noted);
    const Status continues = CheckContinues(*position_, chain);
    if (continues) return transfer_.ignores_order || replaces ? 0 : CountImported(*position_, chain);
    if (!transfer_.ignores_order) {
      // The tag may be outdated if this user's imports cannot change it.
      if (Status written = tag_.Write(*position_); !written) return Fail(std::move(written.error()));
      if (!tag_.is_refused())
        return Fail(Errc::kConflict, continues.error().message + "; to import all the same, add --ignore-order");
    }
    return 0;
  }

  Status Step(const std::optional<TableAddress>& address, const ExportManifest& manifest, ImportCounts* counts) {
    if (const std::string doubt = DoubtOfStep(position_, manifest); !doubt.empty()) Say("warning: " + doubt);
    if (!manifest.window) return Copy(address, manifest, counts);
    // If this import is interrupted, the next one must not skip the exports whose changes it has undone.
    if (position_ && manifest.window->to < position_->time) {
      const ImportPosition back{position_->table_id, manifest.window->from,
                                position_->has_base && manifest.incremental};
      if (Status noted = tag_.Write(back); !noted) return noted;
    }
    if (Status copied = Copy(address, manifest, counts); !copied || counts->failed > 0) return copied;
    position_ = PositionAfter(position_, manifest);
    return tag_.Write(*position_);
  }

  Status Copy(const std::optional<TableAddress>& address, const ExportManifest& manifest, ImportCounts* counts) {
    const json::value& table = MemberOf(definition_, "Table");
    ItemWriter writer(&settings_, &target_, table, manifest.incremental || options_.existing == Existing::kReplace,
                      of_store_, counts);
    const Status read = address
                            ? ScanSameTable(*address, of_source_, manifest.definition, transfer_.rate,
                                            [&writer](json::value item) { return writer.Add({std::move(item)}, 0); })
                            : CopyFiles(manifest, table, transfer_.rate, &writer);
    if (const Status written = writer.Finish(); !written || !read) {
      const uint64_t handled = counts->written + counts->unchanged + counts->kept + counts->deleted;
      counts->failed = std::max(counts->failed, manifest.items - std::min(manifest.items, handled));
      return written ? read : written;
    }
    if (Status same = CheckSameTable(target_, of_store_, definition_); !same || manifest.incremental) return same;
    if (MemberOf(manifest.definition, "Table").is_null())
      return CheckItemCount(Client(), counts->written + counts->unchanged + counts->kept);
    // An index would refuse items that are older than it when the import is repeated.
    if (counts->failed > 0) {
      *settings_.err << "The import adds the source's TTL and global indexes only once no item fails.\n";
      return {};
    }
    return CompleteTable(Client(), manifest.definition, definition_, *settings_.err);
  }

  const Settings& settings_;
  const TableTransfer& transfer_;
  const ImportOptions& options_;
  const TableAddress& target_;
  const json::value& definition_;
  Retries *of_source_, *of_store_;
  PositionTag tag_;
  std::optional<ImportPosition> position_;
};

}  // namespace

void AddTableOptions(CLI::App* command, TableTransfer* transfer, const std::string& help_of_table) {
  command->add_option("--table", transfer->table, help_of_table)->check([](const std::string& name) {
    return table::IsValidName(name) ? ""
                                    : "the name of a table has 3 to 255 letters, digits, dots, dashes and underscores";
  });
  command->add_option("--dynamodb-port", transfer->port, "DynamoDB port of the node given by --http; used for tables")
      ->capture_default_str();
  command->add_option("--rate", transfer->rate, "For a table: the most items per second; default: no limit")
      ->check(CLI::Range(1, INT32_MAX));
}

bool IsTableSource(const std::string& source) {
  std::error_code ignored;
  return IsTableUrl(source) || IsS3Url(source) || IsManifest(source) || IsFileOfItems(source) ||
         std::filesystem::is_directory(source, ignored);
}

Status ImportTable(const Settings& settings, TableTransfer transfer, const admin::Endpoint& source,
                   const ImportOptions& options, ImportCounts* counts) {
  Retries of_source(options.retry), of_store(options.retry);
  const Result<TableSource> opened = OpenSource(source, transfer.ignores_order, &of_source, *settings.err);
  if (!opened) return Fail(opened.error());
  const std::optional<TableAddress>& address = opened->address;
  const ExportManifest& manifest = opened->chain.front();
  const json::value& like = MemberOf(manifest.definition, "Table");
  if (transfer.table.empty()) transfer.table = address ? address->table : manifest.table;
  if (!manifest.table.empty() && manifest.table != transfer.table)
    PrintMessage(*settings.err,
                 fmt::format("importing an export of table {} into table {}", manifest.table, transfer.table));
  if (transfer.table.empty())
    return Fail(Errc::kInvalidArgument, "--table must name the table for the items of the export");
  const Result<TableAddress> target = AddressInStore(settings, transfer.port, transfer.table, &of_store);
  if (!target) return Fail(target.error());
  const Result<json::value> there = FindOrCreate(*target, &of_store, like);
  if (!there) return Fail(there.error());
  // An export may go back into its own table.
  if (const std::string id = StringIn(like, "TableId");
      address && !id.empty() && id == StringIn(MemberOf(*there, "Table"), "TableId"))
    return Fail(Errc::kInvalidArgument,
                fmt::format("the source and table {} at {} are one table; specify the node's DynamoDB port with "
                            "--dynamodb-port, or another table with --table",
                            target->table, target->server.text()));

  if (Status fits = CheckFits(manifest.definition, *there); !fits) return fits;
  // A missing permission to read would otherwise show only after the writes.
  auto read = TableClient(&*target, &of_store).Call("Scan", {{"Select", "COUNT"}, {"Limit", 1}});
  if (!read) return Fail(std::move(read.error()));
  const bool is_empty = MemberOf(*read, "Count") == 0 && MemberOf(*read, "LastEvaluatedKey").is_null();
  return TableImport(settings, transfer, options, *target, *there, &of_source, &of_store)
      .Run(*opened, is_empty, counts);
}

Status ExportTable(const Settings& settings, const TableTransfer& transfer, const std::string& folder,
                   std::chrono::seconds retry) {
  if (folder == "-" || folder.empty())
    return Fail(Errc::kInvalidArgument, "the export of a table is a folder: dynamoctl export FOLDER --table TABLE");
  Retries retries(retry);
  const Result<TableAddress> address = AddressInStore(settings, transfer.port, transfer.table, &retries);
  if (!address) return Fail(address.error());
  const Result<json::value> definition = DefinitionAt(*address, &retries);
  if (!definition) return Fail(definition.error());
  ExportFolderWriter writer(folder);
  if (Status opened = writer.Open(*definition); !opened) return opened;
  Progress progress(settings.terminal, "items");
  Status done = ScanSameTable(*address, &retries, *definition, transfer.rate, [&](const json::value& item) {
    progress.Step();
    return writer.Add(item);
  });
  progress.Clear();
  if (done) done = writer.Commit();
  if (!done) return Fail(done.error().code, "the export is incomplete: " + done.error().message);
  if (settings.json()) return PrintJson(settings, json::object{{"items", writer.items()}});
  *settings.out << fmt::format("Exported {} to {}\n", CountText(writer.items(), "item"), folder);
  return {};
}

}  // namespace dynamo::ctl
