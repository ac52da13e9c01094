// A file that appears under its name when it is complete, or a device or pipe.
#pragma once

#include <fstream>
#include <iosfwd>
#include <string>

#include "common/base/result.h"

namespace dynamo::ctl {

// kStorage: something could not be written to `out`. A reader that has enough and closes its pipe is no error.
Status Flush(std::ostream& out, const std::string& name);

// Stores a file or folder durably. False: errno has the reason.
bool SyncPath(const std::string& path);

// Whether the name leads to what this process has as its standard output, for example /dev/stdout.
bool IsStandardOutput(const std::string& path);

// Until Commit, the contents are in a file whose name ends in ".incomplete"; it stays if the program ends before. Links
// are followed. What exists and is no plain file is written directly.
class OutputFile {
 public:
  explicit OutputFile(const std::string& path);

  // kStorage: the file cannot be created.
  Status Open();
  std::ostream& stream() { return out_; }
  // Where the contents are until then.
  std::string incomplete_path() const { return direct_ ? path_ : path_ + ".incomplete"; }
  // Stores the contents durably, then replaces a file with the final name. kStorage: the file is not complete.
  Status Commit();

 private:
  std::string path_;
  bool direct_ = false;
  std::ofstream out_;
};

}  // namespace dynamo::ctl
