#include "node/api/admin/console_files.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/protocol/gzip.h"

namespace dynamo {
namespace {

namespace beast_http = boost::beast::http;

constexpr std::string_view kConsole = "/console";
constexpr char kPagePolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

const char* TypeOfFile(std::string_view path) {
  if (path.ends_with(".html")) return "text/html; charset=utf-8";
  if (path.ends_with(".css")) return "text/css; charset=utf-8";
  if (path.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (path.ends_with(".svg")) return "image/svg+xml";
  return "text/plain; charset=utf-8";
}

}  // namespace

bool IsConsolePath(std::string_view path) {
  return path.starts_with(kConsole) && (path.size() == kConsole.size() || path[kConsole.size()] == '/');
}

HttpResponse AnswerConsole(const HttpRequest& request) {
  std::string_view path = PathIn(request.target());
  path.remove_prefix(kConsole.size());
  if (path == "/") {  // There, the page would look for its files one directory too low.
    HttpResponse response = TextResponse(HttpStatus::permanent_redirect, "the console is at /console");
    response.set(beast_http::field::location, "../console");
    return response;
  }
  const std::string_view wanted = path.empty() ? "index.html" : path.substr(1);
  const auto files = ConsoleFiles();
  const auto file = std::ranges::find(files, wanted, &ConsoleFile::path);
  if (file == files.end()) return TextResponse(HttpStatus::not_found, "the console has no such file");

  HttpResponse response(HttpStatus::ok, kHttp11);
  const std::string tag = '"' + std::string(file->version) + '"';
  response.set(beast_http::field::etag, tag);
  response.set(beast_http::field::cache_control, "no-cache");  // Each use asks whether the file is still the same.
  response.set(beast_http::field::vary, "Accept-Encoding");
  if (std::string_view(request[beast_http::field::if_none_match]).find(tag) != std::string_view::npos) {
    response.result(HttpStatus::not_modified);
    return response;
  }
  response.set(beast_http::field::content_type, TypeOfFile(file->path));
  response.set("X-Content-Type-Options", "nosniff");
  response.set("Content-Security-Policy", kPagePolicy);
  response.set("Referrer-Policy", "same-origin");
  response.body() = file->bytes;
  if (std::string_view(request[beast_http::field::accept_encoding]).find("gzip") != std::string_view::npos) {
    GzipWriter gzip(GzipWriter::Effort::kUsual);
    gzip.Add(file->bytes);
    response.set(beast_http::field::content_encoding, "gzip");
    response.body() = gzip.Finish();
  }
  return response;
}

}  // namespace dynamo
