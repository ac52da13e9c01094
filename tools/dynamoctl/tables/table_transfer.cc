#include "tools/dynamoctl/tables/table_transfer.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>

#include "common/base/text.h"
#include "node/core/table/definition.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/tables/export_folder.h"
#include "tools/dynamoctl/tables/key_sample.h"
#include "tools/dynamoctl/tables/position_tag.h"
#include "tools/dynamoctl/tables/table_definition.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

Status ScanSameTable(const TableAddress& address, Retries* retries, const json::value& definition, double rate,
                     const std::function<Status(json::value)>& take) {
  const Status scanned = ScanTable(address, retries, rate, take), same = CheckSameTable(address, retries, definition);
  return same || (!scanned && same.error().code != Errc::kConflict) ? scanned : same;
}

// Stops counting at `enough`.
Result<uint64_t> CountItems(TableClient client, uint64_t enough) {
  json::object request{{"Select", "COUNT"}, {"ConsistentRead", true}};
  for (uint64_t found = 0;;) {
    const Result<json::value> page = client.Call("Scan", request);
    if (!page) return Fail(page.error());
    boost::system::error_code counts_as_zero;
    found += MemberOf(*page, "Count").to_number<uint64_t>(counts_as_zero);
    request["ExclusiveStartKey"] = MemberOf(*page, "LastEvaluatedKey");
    if (found >= enough || !request["ExclusiveStartKey"].is_object()) return found;
  }
}

// Under a wrong key, different items of the source are one item of the table.
Status CheckItemCount(TableClient client, uint64_t wanted) {
  const std::string table = client.table();
  const Result<uint64_t> found = CountItems(std::move(client), wanted);
  if (!found || *found >= wanted) return found.map([](uint64_t) {});
  return Fail(Errc::kConflict, fmt::format("table {} has only {} of {} items; unless the others were deleted or have "
                                           "expired meanwhile, the table has another key than the source",
                                           table, *found, wanted));
}

// An import deletes nothing.
Status WarnOfSurplus(TableClient client, const ImportCounts& counts, std::ostream& notes) {
  const std::string table = client.table();
  const uint64_t of_source = counts.written + counts.unchanged + counts.kept + counts.failed;
  const Result<uint64_t> found = CountItems(std::move(client), UINT64_MAX);
  if (!found) return Fail(found.error());
  if (*found <= of_source) return {};
  PrintMessage(notes,
               fmt::format("warning: table {} has {}, {} more than the source; dynamoctl compare names them, and "
                           "deletes them with --repair",
                           table, CountText(*found, "item"), *found - of_source));
  return {};
}

// Adds the global indexes and the TTL of the source, and says what else the table lacks. Both are definitions.
Status CompleteTable(TableClient client, const json::value& source, const json::value& target, std::ostream& notes) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  const auto note = [&](const std::string& text) {
    PrintMessage(notes, fmt::format("table {} {}", client.table(), text));
  };
  if (!StreamViewOf(source).empty() && MemberOf(table, "StreamSpecification").is_null())
    note("lacks the source's stream; enable it with UpdateTable before you switch over");
  for (const std::string& lack : WhatIsNotCopied(source, target)) note(lack);
  if (Status added = AddGlobalIndexes(&client, source, target, note); !added) return added;
  const std::string wanted = TtlAttributeOf(source);
  if (!like.is_null() && MemberOf(source, "TimeToLiveDescription").is_null() && TtlAttributeOf(target).empty())
    note("has no TTL, because an export of a point in time names none; UpdateTimeToLive enables one");
  return wanted.empty() || wanted == TtlAttributeOf(target) ? Status() : SetTtl(&client, wanted, Expiry::kOn);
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
      pace.AwaitTurns();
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

Result<TableSource> OpenSource(const admin::Endpoint& source, bool ignores_order, Retries* retries,
                               std::ostream& notes) {
  if (!IsTableUrl(source.url) && !IsS3Url(source.url) && source.url.contains("://")) {
    return Fail(Errc::kInvalidArgument,
                "the source of a table is dynamodb://HOST[:PORT]/TABLE, or a folder on this host or an s3:// URL with "
                "an export");
  }
  if (!IsTableUrl(source.url)) {
    return ReadChainOfExports(source, ignores_order, notes).map([](std::vector<ExportManifest> chain) {
      return TableSource{{}, std::move(chain)};
    });
  }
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
    if (!transfer_.copies_definition) return {};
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

CLI::Option* AddPatternsOption(CLI::App* command, TableTransfer* transfer) {
  return RefuseEmpty(command->add_option("--tables", transfer->patterns,
                                         "Several tables, as names or patterns such as 'shop-*,users'; the URL then "
                                         "names only the server"))
      ->delimiter(',')
      ->allow_extra_args(false)
      ->excludes("--table");
}

bool IsTableSource(const std::string& source) {
  std::error_code ignored;
  return IsTableUrl(source) || IsS3Url(source) || IsManifest(source) || IsFileOfItems(source) ||
         std::filesystem::is_directory(source, ignored);
}

Result<std::vector<ExportManifest>> ReadChainOfExports(const admin::Endpoint& source, bool ignores_order,
                                                       std::ostream& notes) {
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
  return chain;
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
  const Result<bool> is_empty = IsEmptyTable({&*target, &of_store});
  if (!is_empty) return Fail(is_empty.error());
  if (transfer.guard) {
    if (Status may = transfer.guard(manifest.definition, *target, *there, &of_store); !may) return may;
  }
  Status imported =
      TableImport(settings, transfer, options, *target, *there, &of_source, &of_store).Run(*opened, *is_empty, counts);
  if (!imported || !address || *is_empty) return imported;
  return WarnOfSurplus({&*target, &of_store}, *counts, *settings.err);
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
