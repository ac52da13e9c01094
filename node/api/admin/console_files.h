// The console: a page for administrators, which the admin port serves at /console. Its files are in
// node/api/admin/console, the manual that it quotes is in docs; the build puts both into the program.
//
// The page is plain HTML, CSS and JavaScript modules, and reads what administrators read: /members, /topology, /safety
// and /operations of this node, and /figures and /operations of all members through /nodes/*/. For objects it uses the
// client API under /client/by-name/. Files need no credentials, so that the page can ask for the administrator's token,
// which it sends with each request and keeps in the tab (sessionStorage), never in the address.
#pragma once

#include <span>
#include <string_view>

#include "node/api/http/http_server.h"

namespace dynamo {

struct ConsoleFile {
  std::string_view path;     // Below /console/.
  std::string_view version;  // Another for other bytes.
  std::string_view bytes;
};

// All files; the build generates the function.
std::span<const ConsoleFile> ConsoleFiles();

// Whether the path is that of the console or of one of its files.
bool IsConsolePath(std::string_view path);

// Answers GET and HEAD for such a path: 200, 304 if the browser has the file, or 404. Scripts and styles may come from
// this port only, and none may be within the page.
HttpResponse AnswerConsole(const HttpRequest& request);

}  // namespace dynamo
