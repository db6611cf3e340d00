// What every client command shares: the connection, the output format, and how errors end it.

#ifndef HOLDFAST_CLI_FLAGS_CONTEXT_H_
#define HOLDFAST_CLI_FLAGS_CONTEXT_H_

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/flags/credential_flags.h"
#include "cli/flags/values.h"
#include "client/client.h"

namespace holdfast {

// The process's exit codes. Documented in docs/cli.md.
enum ExitCode : int {
  kExitOk = 0,
  kExitRefused = 1,      // the server refused it, or a part of it
  kExitUsage = 2,        // wrong arguments
  kExitNothing = 3,      // reserve, peek, a wait: no job
  kExitUnreachable = 4,  // no answer: UNAVAILABLE, DEADLINE_EXCEEDED, UNKNOWN outcome
};

class CliContext {
 public:
  // Global flags, taken before or after the command's name.
  void AddFlags(CLI::App* app);

  // REQUIRES: AddFlags was called.
  const CLI::App& app() const { return *app_; }
  const std::string& endpoint() const { return endpoint_; }
  bool json() const { return format_ == "json"; }
  // If the credentials cannot be read, this reports a misuse, and every call fails without output.
  Client& client();
  // Only logs warnings, for a command that must not stop halfway. REQUIRES: no call of client()
  // yet.
  void NeverRejectWarnings();
  // For a command that needs no token, whose file may be lost. REQUIRES: no call of client() yet.
  void IgnoreTokenFile() { credentials_.IgnoreTokenFile(); }
  // For a command that finds the warnings with `codes` itself: client() silences and so accepts
  // them, and the result treats them as the user has asked. REQUIRES: no call of client() yet.
  std::unique_ptr<ClientWarnings> TakeOverWarnings(const std::string& codes);
  // Later calls accept this guard. It invalidates the result of client().
  void Accept(const WarningKind& kind);
  // Raises a warning or a guard about a call that is not sent yet. False, after Fail, if that
  // rejects the call.
  bool Warn(const WarningKind& kind, const std::string& queue, const std::string& detail);

  // The process will end with it. The first one that is not 0 stays.
  void SetExit(int code) {
    if (exit_ == kExitOk) exit_ = code;
  }
  // What stood after the first "--" of `holdfast work`.
  void set_command(std::vector<std::string> command) { command_ = std::move(command); }
  const std::vector<std::string>& command() const { return command_; }
  int exit_code() const { return exit_; }
  // Says on stderr what failed, with what the user can do about it.
  void Fail(const absl::Status& status);
  // Wrong arguments: says so and ends with kExitUsage.
  void Misuse(const absl::Status& status);
  // A refusal of one of several jobs or leases.
  void FailItem(const std::string& what, const google::rpc::Status& error);

  // Calls a method; nothing, after Fail, if it did not work.
  template <class Stub, class Request, class Response>
  std::optional<Response> Call(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                            Response*),
                               const Request& request) {
    absl::StatusOr<Response> response = client().Call(method, request);
    if (response.ok()) return *std::move(response);
    Fail(response.status());
    return std::nullopt;
  }
  // The same for a service without a generated stub. `path`: "/PACKAGE.SERVICE/METHOD".
  template <class Response, class Request>
  std::optional<Response> Call(const std::string& path, const Request& request) {
    absl::StatusOr<Response> response = client().Call<Response>(path, request);
    if (response.ok()) return *std::move(response);
    Fail(response.status());
    return std::nullopt;
  }
  void PrintJson(const nlohmann::json& json) const;
  // Prints a line at once, unless the format is JSON.
  void Say(const std::string& line) const;
  // `text`, in which each suggested command has this one's connection flags.
  std::string Pastable(const std::string& text) const;

 private:
  // Adds a hint to the first error that a typo or a missing permission may have caused.
  void ExplainOnce(const std::string& reason);

  const CLI::App* app_ = nullptr;  // has the global flags
  std::string endpoint_ = "127.0.0.1:7400";
  std::string format_ = "text";
  std::string timeout_ = "15s";
  std::string warnings_ = "warn";
  std::string silenced_warnings_;
  std::string accepted_guards_;
  CredentialFlags credentials_;
  bool credentials_unusable_ = false;
  bool has_explained_ = false;
  std::unique_ptr<Client> client_;
  int exit_ = kExitOk;
  std::vector<std::string> command_;
};

// Each adds its commands to `app`; they run when they are parsed.
void AddEnqueueCommand(CLI::App* app, CliContext* context);
void AddReserveCommand(CLI::App* app, CliContext* context);
void AddSettleCommands(CLI::App* app, CliContext* context);
void AddWorkCommand(CLI::App* app, CliContext* context);
void AddInspectCommands(CLI::App* app, CliContext* context);
void AddImportCommand(CLI::App* app, CliContext* context);
void AddQueueCommands(CLI::App* app, CliContext* context);
void AddClusterCommands(CLI::App* app, CliContext* context);
void AddMonitorCommands(CLI::App* app, CliContext* context);
void AddWhyCommand(CLI::App* app, CliContext* context);
void AddTransitCommands(CLI::App* app, CliContext* context);

// A duration option: `*value` is what was given, checked; untouched if it was not given.
CLI::Option* AddDuration(CLI::App* app, const std::string& flag,
                         std::optional<absl::Duration>* value, const std::string& help);
// The same for a point in time, in the forms of typed_time.h.
CLI::Option* AddTimeOption(CLI::App* app, const std::string& flag, std::optional<absl::Time>* value,
                           const std::string& help);
// A read's flag --stale.
void AddStale(CLI::App* app, bool* stale);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_CONTEXT_H_
