#include "common/s3/s3_bucket.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <optional>
#include <random>
#include <thread>
#include <utility>

#include "common/base/backoff.h"
#include "common/base/backup_file_name.h"
#include "common/base/md5.h"
#include "common/base/rng.h"
#include "common/base/text.h"
#include "common/s3/xml_document.h"

namespace dynamo {
namespace {

constexpr uint64_t kToTheEnd = std::numeric_limits<uint64_t>::max();

constexpr std::string_view kToWrite = "s3:PutObject and, if KMS encrypts the files, kms:GenerateDataKey";
constexpr std::string_view kToRead =
    "s3:GetObject, s3:ListBucket (without which S3 answers so for an absent file) and, if KMS encrypts the files, "
    "kms:Decrypt";
constexpr std::string_view kToList = "s3:ListBucket";
constexpr std::string_view kToDelete = "s3:DeleteObject";

constexpr std::string_view kSetRegion = "set backup-s3-region to the region of the bucket";

struct Advice {
  std::string_view code, text;
};
constexpr std::array kAdvice{
    Advice{"NoSuchBucket", "create the bucket, or correct its name"},
    Advice{"InvalidAccessKeyId", "check the credentials"},
    Advice{"SignatureDoesNotMatch", "check the secret access key"},
    Advice{"ExpiredToken", "renew the session token"},
    Advice{"InvalidToken", "renew the session token"},
    Advice{"RequestTimeTooSkewed", "correct the clock of this node"},
    Advice{"AuthorizationHeaderMalformed", kSetRegion},
    Advice{"PermanentRedirect", kSetRegion},
    Advice{"IllegalLocationConstraintException", kSetRegion},
};

// Empty for a success, whose body may be any file.
std::string CodeOf(const http::Answer& answer) {
  if (answer.ok()) return "";
  std::string code = XmlDocument(answer.body).Text("//Code");
  return code.empty() ? fmt::format("HTTP status {}", answer.status) : code;
}

bool IsFull(const http::Answer& answer) {
  const std::string code = CodeOf(answer);
  return answer.status == 507 || code == "QuotaExceeded" || code == "XMinioAdminBucketQuotaExceeded" ||
         code == "XMinioStorageFull";
}

bool MayPass(const http::Answer& answer) {
  const std::string code = CodeOf(answer);
  return !IsFull(answer) && (answer.status == 500 || answer.status == 502 || answer.status == 503 ||
                             answer.status == 504 || answer.status == 429 || answer.status == 408 ||
                             code == "RequestTimeout" || code == "OperationAborted" || code == "BadDigest");
}

bool IsAboutCredentials(const http::Answer& answer) {
  const std::string code = CodeOf(answer);
  return code == "ExpiredToken" || code == "InvalidToken" || code == "InvalidAccessKeyId" ||
         code == "SignatureDoesNotMatch";
}

// "bytes=FIRST-LAST", or without the last byte if the range ends with the file.
std::string RangeOf(uint64_t offset, uint64_t bytes) {
  constexpr uint64_t kMost = std::numeric_limits<int64_t>::max();
  if (offset > kMost || bytes > kMost - offset) return fmt::format("bytes={}-", offset);
  // A range has at least one byte.
  return fmt::format("bytes={}-{}", offset, offset + std::max<uint64_t>(bytes, 1) - 1);
}

// Buckets with Object Lock take no file without one. All storage knows Content-MD5, but a host may forbid MD5.
std::map<std::string, std::string> ChecksumOf(std::string_view content) {
  if (const std::string md5 = Md5Of(content); !md5.empty()) return {{"content-md5", Base64Encode(md5)}};
  return {{"x-amz-checksum-sha256", Base64Encode(Sha256Of(content))}};
}

std::map<std::string, std::string> EncryptionHeaders(const std::string& encryption) {
  if (encryption.empty()) return {};
  if (encryption == "AES256" || encryption == "aws:kms") return {{"x-amz-server-side-encryption", encryption}};
  return {{"x-amz-server-side-encryption", "aws:kms"}, {"x-amz-server-side-encryption-aws-kms-key-id", encryption}};
}

}  // namespace

void S3Options::SetServer(const std::string& given_endpoint, const std::string& given_region,
                          const AwsCredentials::Environment& environment) {
  endpoint = given_endpoint;
  if (endpoint.empty())
    endpoint = AwsCredentials::FirstVariable(environment, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
  region = given_region;
  if (region.empty()) region = AwsCredentials::FirstVariable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (region.empty()) region = "us-east-1";
}

Result<std::shared_ptr<S3Bucket>> S3Bucket::Make(std::string bucket, std::string prefix, S3Options options,
                                                 std::shared_ptr<AwsCredentials> credentials) {
  Result<S3Route> route = S3Route::First(std::move(bucket), options.endpoint, options.region);
  if (!route) return Fail(std::move(route.error()));
  return std::shared_ptr<S3Bucket>(
      new S3Bucket(*std::move(route), std::move(prefix), std::move(options), std::move(credentials)));
}

S3Bucket::S3Bucket(S3Route route, std::string prefix, S3Options options, std::shared_ptr<AwsCredentials> credentials)
    : bucket_(route.bucket),
      prefix_(std::move(prefix)),
      options_(std::move(options)),
      credentials_(std::move(credentials)),
      link_(std::make_shared<Link>(std::move(route), options_.client)) {}

std::shared_ptr<S3Bucket::Link> S3Bucket::link() const {
  const std::lock_guard lock(mutex_);
  return link_;
}

std::string S3Bucket::address() const {
  const S3Route route = link()->route;
  const Url server = route.Server();
  return server.text() + route.Path().substr(server.path.size());
}

std::string S3Bucket::where() const { return fmt::format("s3://{}/{}", bucket_, prefix_); }

AwsRequest S3Bucket::RequestFor(const char* method, const std::string& name) const {
  return {method, prefix_ + name, {}, {}, {}};
}

Result<http::Answer> S3Bucket::SendOver(Link* link, AwsRequest request, const AwsKeys& keys) {
  request.path.insert(0, link->route.Path());
  request.headers["host"] = link->client.server().authority();
  return link->client.Send(SignForAws("s3", keys, link->route.region, std::time(nullptr), std::move(request)));
}

Result<http::Answer> S3Bucket::SendOnce(const AwsRequest& request, const Result<AwsKeys>& keys) {
  if (!keys) return Fail(keys.error());
  constexpr int kCorrectionsMax = 2;  // The style and the region.
  for (int corrections = 0;; ++corrections) {
    const std::shared_ptr<Link> used = link();
    Result<http::Answer> answer = SendOver(used.get(), request, *keys);
    if (!answer || corrections == kCorrectionsMax) return answer;
    std::optional<S3Route> corrected = used->route.CorrectedBy(*answer);
    if (!corrected) return answer;
    const std::lock_guard lock(mutex_);
    if (link_ == used) link_ = std::make_shared<Link>(*std::move(corrected), options_.client);
  }
}

Result<http::Answer> S3Bucket::Send(const std::string& tried, const AwsRequest& request) {
  Rng rng(std::random_device{}());
  const auto begun = std::chrono::steady_clock::now();
  Backoff backoff(options_.wait_min, options_.wait_max);
  for (int attempt = 1;; ++attempt) {
    const Result<AwsKeys> keys = credentials_->Get();
    Result<http::Answer> answer = SendOnce(request, keys);
    const bool is_last = attempt >= options_.tries || std::chrono::steady_clock::now() - begun > options_.total;
    if (!is_last && answer && IsAboutCredentials(*answer) && credentials_->Renew(*keys)) continue;
    const bool may_pass = answer ? MayPass(*answer) : answer.error().code == Errc::kUnavailable;
    if (!may_pass || is_last) {
      if (answer) return answer;
      const std::string tries = attempt > 1 ? fmt::format(" ({} tries)", attempt) : "";
      return Fail(answer.error().code,
                  fmt::format("cannot {} {}: {}{}", tried, where(), answer.error().message, tries));
    }
    // Nodes that were refused together do not come back together.
    const Duration wait = backoff.Next();
    std::this_thread::sleep_for(Duration(rng.Between(wait.count() / 2, wait.count())));
  }
}

std::string S3Bucket::AdviceFor(const std::string& code) const {
  const S3Route route = link()->route;
  if (!route.endpoint) return "";
  if (code == "AccessDenied" || code == "SignatureDoesNotMatch") {
    return fmt::format("; some storage answers so if backup-s3-region, {}, is not its region", route.region);
  }
  if (code == "PermanentRedirect") return "; backup-s3-endpoint must serve that region";
  const Url& server = *route.endpoint;
  const bool has_bucket = server.host.starts_with(bucket_ + ".") || server.path.ends_with("/" + bucket_);
  return has_bucket && code.starts_with("NoSuch") ? "; backup-s3-endpoint must not name the bucket" : "";
}

tl::unexpected<Error> S3Bucket::Refused(const std::string& tried, std::string_view permissions,
                                        const http::Answer& answer) const {
  const std::string code = CodeOf(answer);
  const std::string message = XmlDocument(answer.body).Text("//Message");
  const std::string region = RegionNamedBy(answer);
  std::string text = fmt::format("cannot {} {}: {} answers {}", tried, where(), link()->client.server().text(), code);
  // It may repeat credentials.
  if (!message.empty() && !IsAboutCredentials(answer)) text += ": " + message;
  if (code == "AccessDenied") text += fmt::format("; allow {}", permissions);
  const auto advice = std::find_if(kAdvice.begin(), kAdvice.end(), [&](const Advice& of) { return of.code == code; });
  if (advice != kAdvice.end()) text += fmt::format("; {}", advice->text);
  if (advice != kAdvice.end() && advice->text == kSetRegion && !region.empty()) text += ", " + region;
  text += AdviceFor(code);
  if (IsFull(answer)) return Fail(Errc::kReadOnly, text + "; free some space, or raise the quota");
  return Fail(MayPass(answer) ? Errc::kUnavailable : Errc::kStorage, text);
}

Status S3Bucket::Put(const std::string& name, const Bytes& content) {
  const std::string tried = "write " + name + " to";
  AwsRequest request = RequestFor("PUT", name);
  request.headers["content-type"] = "application/octet-stream";
  request.headers.merge(ChecksumOf(content));
  request.headers.merge(EncryptionHeaders(options_.encryption));
  if (!options_.owner.empty()) request.headers["x-amz-expected-bucket-owner"] = options_.owner;
  request.body = content;
  const Result<http::Answer> answer = Send(tried, request);
  if (!answer) return Fail(answer.error());
  if (!answer->ok()) return Refused(tried, kToWrite, *answer);
  return {};
}

Result<Bytes> S3Bucket::Get(const std::string& name, uint64_t offset, uint64_t bytes) {
  const std::string tried = "read " + name + " from";
  AwsRequest request = RequestFor("GET", name);
  if (offset > 0 || bytes < kToTheEnd) request.headers["range"] = RangeOf(offset, bytes);
  Result<http::Answer> answer = Send(tried, request);
  if (!answer) return Fail(std::move(answer.error()));
  // A gateway without a route answers 404, too, and a deletion takes the files of a backup without a manifest.
  if (answer->status == 404 && CodeOf(*answer) == "NoSuchKey") {
    return Fail(Errc::kNotFound, fmt::format("there is no {} in {}", name, where()));
  }
  if (answer->status == 416) return Bytes();  // The file ends before the range.
  if (!answer->ok()) return Refused(tried, kToRead, *answer);
  // A server may ignore the range.
  if (answer->status == 200 && offset > 0) answer->body.erase(0, std::min<uint64_t>(offset, answer->body.size()));
  if (answer->body.size() > bytes) answer->body.resize(bytes);
  return std::move(answer->body);
}

Result<std::vector<std::string>> S3Bucket::List(const std::string& folder) {
  const Result<std::vector<std::string>> keys = ListKeys(prefix_ + folder + "/");
  if (!keys) return keys;
  std::vector<std::string> names;
  for (const std::string& key : *keys) {
    // There may be other files, and empty ones that stand for folders.
    if (key.starts_with(prefix_) && CheckBackupFileName(key.substr(prefix_.size())))
      names.push_back(key.substr(prefix_.size()));
  }
  return names;
}

Result<std::vector<std::string>> S3Bucket::ListKeys(const std::string& beginning) {
  const std::string folder = beginning.substr(std::min(prefix_.size(), beginning.size()));
  const std::string tried = folder.empty() ? "list" : "list " + folder.substr(0, folder.size() - 1) + " in";
  std::vector<std::string> names;
  std::string next;
  do {
    AwsRequest request{"GET", "", {}, {}, {}};
    request.query = {{"list-type", "2"}, {"prefix", beginning}, {"encoding-type", "url"}};
    if (!next.empty()) request.query["continuation-token"] = next;
    const Result<http::Answer> answer = Send(tried, request);
    if (!answer) return Fail(answer.error());
    if (!answer->ok()) return Refused(tried, kToList, *answer);
    const XmlDocument page(answer->body);
    const bool encoded = page.Text("/*/EncodingType") == "url";
    for (std::string& key : page.Texts("/*/Contents/Key")) {
      if (encoded) key = PercentDecode(key);
      names.push_back(std::move(key));
    }
    next = page.Text("/*/NextContinuationToken");
    if (next.empty() && page.Text("/*/IsTruncated") != "false") {
      return Fail(Errc::kStorage, fmt::format("cannot {} {}: the answer of {} is no complete list", tried, where(),
                                              link()->client.server().text()));
    }
  } while (!next.empty());
  std::sort(names.begin(), names.end());
  return names;
}

Status S3Bucket::Delete(const std::string& name) {
  const std::string tried = "delete " + name + " from";
  const Result<http::Answer> answer = Send(tried, RequestFor("DELETE", name));
  if (!answer) return Fail(answer.error());
  if (!answer->ok() && CodeOf(*answer) != "NoSuchKey") return Refused(tried, kToDelete, *answer);
  return {};
}

}  // namespace dynamo
