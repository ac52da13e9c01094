#include "tools/dynamoctl/tables/log_export.h"

#include <fmt/format.h>

#include <thread>

#include "common/admin/client.h"
#include "common/admin/log_window.h"
#include "common/base/text.h"
#include "common/users/users.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/retries.h"

namespace dynamo::ctl {
namespace {

Result<uint64_t> MillisOfOption(const std::string& text) {
  return text.empty() || text == "latest" ? 0 : admin::ParseMoment(text);
}

}  // namespace

Status ExportFromLog(const Settings& settings, const LogExport& wanted, std::chrono::seconds retry) {
  constexpr std::chrono::milliseconds kAskForExportEvery{500};
  const Result<uint64_t> at_ms = MillisOfOption(wanted.at);
  if (!at_ms) return Fail(Errc::kInvalidArgument, "--at: " + at_ms.error().message);
  const Result<uint64_t> from_ms = wanted.since.empty() ? 0 : admin::ParseMoment(wanted.since);
  if (!from_ms) return Fail(Errc::kInvalidArgument, "--since: " + from_ms.error().message);
  const admin::ExportOrder order{wanted.table, wanted.url, *at_ms, *from_ms, DrawSecret()};
  // Any node knows the export, and a new client may reach another one.
  Retries retries(retry);
  Result<admin::Export> state = retries.Run([&] { return admin::Client(settings.admin).StartExport(order); });
  if (!state) return Fail(std::move(state.error()));
  const std::string id = state->id, folder = state->folder;
  if (settings.terminal != nullptr) PrintMessage(*settings.terminal, "the cluster is exporting to " + folder);
  while (state && state->state == "running") {
    std::this_thread::sleep_for(kAskForExportEvery);
    state = retries.Run([&] { return admin::Client(settings.admin).GetExport(id); });
  }
  if (!state) {
    return Fail(state.error().code, fmt::format("the cluster may still complete {}, but does not say so: {}", folder,
                                                state.error().message));
  }
  if (state->state != "done") return Fail(Errc::kStorage, "the export has failed: " + state->error);
  if (settings.json()) return PrintJson(settings, admin::ToJson(*state));
  *settings.out << fmt::format("Exported {} as of {} to {}\n",
                               CountText(state->items, wanted.since.empty() ? "item" : "changed item"),
                               admin::MomentText(state->at_ms), LineText(folder));
  return {};
}

}  // namespace dynamo::ctl
