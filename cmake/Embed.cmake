# Writes a C++ source with the bytes of files (see node/api/CMakeLists.txt): cmake -DOUTPUT=... -DFILES=... -P Embed.cmake
# FILES: "NAME=PATH" for each file, separated by commas.
string(REPLACE "," ";" files "${FILES}")
set(entries "")
foreach(file IN LISTS files)
  string(REGEX MATCH "^([^=]*)=(.*)$" _ "${file}")
  set(name "${CMAKE_MATCH_1}")
  set(path "${CMAKE_MATCH_2}")
  file(SHA256 "${path}" version)
  string(SUBSTRING "${version}" 0 16 version)
  file(SIZE "${path}" size)
  file(READ "${path}" bytes HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND entries "    {\"${name}\", \"${version}\", std::string_view(\"${bytes}\", ${size})},\n")
endforeach()
file(WRITE "${OUTPUT}" "#include \"node/api/admin/console_files.h\"

namespace dynamo {

std::span<const ConsoleFile> ConsoleFiles() {
  static constexpr ConsoleFile kFiles[] = {
${entries}  };
  return kFiles;
}

}  // namespace dynamo
")
