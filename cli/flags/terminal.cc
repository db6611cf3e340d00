#include "cli/flags/terminal.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>

#include "absl/strings/ascii.h"

namespace holdfast {

// An interactive shell makes each command the leader of the terminal's foreground process group.
// The commands of a script stay in the script's group. `docker exec -t` and `ssh -t` make a command
// the leader of a whole session, and nobody may be there to answer.
bool WasTypedAtTerminal() { return tcgetpgrp(STDIN_FILENO) == getpid() && getsid(0) != getpid(); }

bool AskYesOrNo(const std::string& question) {
  std::fprintf(stderr, "%s? [y/N] ", question.c_str());
  std::string answer;
  std::getline(std::cin, answer);
  answer = absl::AsciiStrToLower(absl::StripAsciiWhitespace(answer));
  return answer == "y" || answer == "yes";
}

}  // namespace holdfast
