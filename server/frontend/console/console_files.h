// The files of web/. embed.py generates the definition.

#ifndef HOLDFAST_SERVER_FRONTEND_CONSOLE_CONSOLE_FILES_H_
#define HOLDFAST_SERVER_FRONTEND_CONSOLE_CONSOLE_FILES_H_

#include <span>
#include <string_view>

namespace holdfast {

struct ConsoleFile {
  std::string_view path;  // of its URL
  std::string_view content_type;
  std::string_view bytes;
};

// The result is constant, and valid until the process ends.
std::span<const ConsoleFile> ConsoleFiles();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_CONSOLE_CONSOLE_FILES_H_
