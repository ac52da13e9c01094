#include "common/tls/tls_reloader.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/steady_now.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

Labels LabelsOf(TlsUse use) { return {{"use", std::string(TlsUseName(use))}}; }

Labels LabelsOf(TlsUse use, const char* name, std::string_view value) {
  Labels labels = LabelsOf(use);
  labels.emplace_back(name, value);
  return labels;
}

constexpr char kReloads[] = "dynamo_tls_reloads_total";
constexpr char kReloadsHelp[] =
    "Number of reloads of changed certificate files: ok, or failed because the files are invalid.";

}  // namespace

TlsReloader::TlsReloader(TlsUse use, TlsMode mode, std::string directory, Metrics* metrics, Logger log)
    : use_(use),
      mode_(mode),
      directory_(std::move(directory)),
      metrics_(metrics),
      log_(std::move(log)),
      reloads_ok_total_(metrics->counter(kReloads, kReloadsHelp, LabelsOf(use, "outcome", "ok"))),
      reloads_failed_total_(metrics->counter(kReloads, kReloadsHelp, LabelsOf(use, "outcome", "failed"))),
      handshakes_total_(metrics->counter("dynamo_tls_handshakes_total",
                                         "Number of connections that completed a TLS handshake.", LabelsOf(use))) {
  for (const TlsReason reason : kTlsReasons) {
    refused_total_[reason] =
        &metrics->counter("dynamo_tls_refused_total", "Number of connections rejected by TLS, by reason.",
                          LabelsOf(use, "reason", TlsReasonName(reason)));
  }
}

Result<std::unique_ptr<TlsReloader>> TlsReloader::Open(TlsUse use, TlsMode mode, std::string directory,
                                                       Metrics* metrics, Logger log) {
  auto files = ReadTlsFiles(directory);
  if (!files) return Fail(std::move(files.error()));
  auto context = TlsContext::Make(use, *files);
  // Other sites refuse an expired certificate, but the clients of this site must not suffer from it.
  if (!context && use == TlsUse::kSite) {
    const Error why = context.error();
    context = TlsContext::Make(use, *files, /*now=*/0);
    if (context) log.Error("site_certificate_invalid error=\"{}/{}\"", directory, why.message);
  }
  if (!context) return Fail(context.error().code, fmt::format("{}/{}", directory, context.error().message));
  std::unique_ptr<TlsReloader> reloader(new TlsReloader(use, mode, std::move(directory), metrics, std::move(log)));
  reloader->current_ = std::move(*files);
  reloader->Take(std::move(*context));
  return reloader;
}

std::shared_ptr<const TlsContext> TlsReloader::context() const {
  const std::lock_guard lock(mutex_);
  return context_;
}

void TlsReloader::Take(std::shared_ptr<const TlsContext> context) {
  const Labels labels = LabelsOf(use_);
  metrics_
      ->gauge("dynamo_tls_certificate_expiry_timestamp_seconds", "Expiry of the certificate in use, as Unix time.",
              labels)
      .Set(context->expires());
  if (const auto ends = context->authorities_expire()) {
    metrics_
        ->gauge("dynamo_tls_authority_expiry_timestamp_seconds",
                "Expiry of the trusted authority that expires first, as Unix time.", labels)
        .Set(*ends);
    metrics_
        ->gauge(
            "dynamo_tls_last_authority_expiry_timestamp_seconds",
            "Expiry of the trusted authority that expires last, as Unix time; it increases when a new one is added.",
            labels)
        .Set(*context->last_authority_expires());
  }
  const std::lock_guard lock(mutex_);
  context_ = std::move(context);
}

void TlsReloader::Reload() {
  auto files = ReadTlsFiles(directory_);
  if (!files) {
    if (files.error().code != Errc::kConflict) OnBadFiles(files.error());
    return;
  }
  if (*files == current_) return last_error_.clear();
  // Also retries files that were invalid before: a certificate may have become valid meanwhile.
  auto context = TlsContext::Make(use_, *files);
  if (!context) return OnBadFiles(context.error());
  // Removing ca.crt would turn authentication off, which requires a restart.
  if (use_ == TlsUse::kAdmin && !current_.authorities.empty() && files->authorities.empty()) {
    return OnBadFiles({Errc::kInvalidArgument,
                       "ca.crt is missing, which authenticates administrators; restart the node to turn that off"});
  }
  if (const std::string site = this->context()->site(); (*context)->site() != site)
    return OnBadFiles({Errc::kInvalidArgument,
                       "tls.crt names site " + (*context)->site() + ", but this node belongs to site " + site});
  current_ = std::move(*files);
  last_error_.clear();
  reloads_ok_total_.Add();
  log_.Info("tls_reloaded use={} directory={} cluster={} expires={}", TlsUseName(use_), directory_,
            (*context)->cluster(), (*context)->expires());
  Take(std::move(*context));
}

void TlsReloader::OnBadFiles(const Error& error) {
  if (error.message == last_error_) return;
  last_error_ = error.message;
  reloads_failed_total_.Add();
  log_.Error("tls_reload_failed use={} directory={} error={} doing=\"still using the previous files\"",
             TlsUseName(use_), directory_, Quoted(error.message));
}

void TlsReloader::Refused(const TlsRefusal& why, std::string_view address) {
  refused_total_[why.reason]->Add();
  const std::string details = fmt::format("use={} reason={} address={} detail={}", TlsUseName(use_),
                                          TlsReasonName(why.reason), address, Quoted(why.detail));
  const std::lock_guard lock(mutex_);
  refusals_.try_emplace(why.reason, LogLevel::kWarn, "tls_refused").first->second.Failed(log_, SteadyNow(), details);
}

}  // namespace dynamo
