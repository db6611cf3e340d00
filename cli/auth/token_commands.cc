#include "cli/auth/token_commands.h"

#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "cli/auth/token_leftovers.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/context.h"
#include "cli/flags/terminal.h"
#include "cli/flags/values.h"
#include "client/client.h"
#include "client/duration.h"
#include "proto/holdfast/auth/v1/auth.pb.h"
#include "server/auth/calendar.h"
#include "server/auth/disk_proof.h"

namespace holdfast {
namespace {

struct TokenLimitFlag {
  const char* flag;
  const char* key;
  const char* help;
  absl::StatusOr<uint64_t> (*parse)(const std::string&);
};

// The keys are the fields of auth::v1::Limits.
constexpr TokenLimitFlag kTokenLimitFlags[] = {
    {"--max-connections", "connections", "Open connections on each node", ParseNumber},
    {"--max-calls-per-second", "calls_per_second", "Calls on each node", ParseNumber},
    {"--max-bytes-per-second", "bytes_per_second", "Bytes of requests on each node", ParseSize},
    {"--max-stored-jobs", "stored_jobs", "Jobs in the queues that it may enqueue to", ParseNumber},
    {"--max-stored-bytes", "stored_bytes", "Bytes in these queues", ParseSize},
    {"--max-waiting-workers", "waiting_workers", "Waiting workers on each node", ParseNumber},
};

struct TokenArguments {
  auth::v1::CreateTokenRequest request;
  std::vector<std::string> allow;
  std::optional<absl::Duration> expires;
  std::string data_dir;
  bool sqs = false;
  bool yes = false;
};

template <class Response, class Request>
absl::StatusOr<Response> CallTokens(Client* client, const char* method, const Request& request) {
  return client->Call<Response>(absl::StrCat("/holdfast.auth.v1.Tokens/", method), request);
}

const google::protobuf::FieldDescriptor* FieldOfLimit(const TokenLimitFlag& limit) {
  return auth::v1::Limits::descriptor()->FindFieldByName(limit.key);
}

// Only those that are set.
std::map<std::string, uint64_t> TokenLimits(const auth::v1::Limits& limits) {
  std::map<std::string, uint64_t> values;
  for (const TokenLimitFlag& limit : kTokenLimitFlags) {
    const uint64_t value =
        auth::v1::Limits::GetReflection()->GetUInt64(limits, FieldOfLimit(limit));
    if (value != 0) values[limit.key] = value;
  }
  return values;
}

std::string TokenLimitsText(const auth::v1::Limits& limits) {
  const std::string text = absl::StrJoin(TokenLimits(limits), ",", absl::PairFormatter("="));
  return text.empty() ? "none" : text;
}

nlohmann::json TokenJson(const auth::v1::Token& token) {
  nlohmann::json json = {
      {"name", token.name()},
      {"allow", std::vector<std::string>(token.allow().begin(), token.allow().end())},
      {"limits", TokenLimits(token.limits())},
      {"create_time", TimeText(token.create_time())}};
  if (!token.certificate_name().empty()) json["certificate_name"] = token.certificate_name();
  if (!token.sqs_access_key_id().empty()) {
    json["sqs_access_key_id"] = token.sqs_access_key_id();
    json["sqs_key_fingerprint"] = token.sqs_key_fingerprint();
  }
  if (token.has_expire_time()) json["expire_time"] = TimeText(token.expire_time());
  if (token.has_last_use_time()) json["last_use_time"] = TimeText(token.last_use_time());
  return json;
}

std::vector<std::string> TokenRow(const auth::v1::Token& token) {
  std::string expires = "never";
  if (token.has_expire_time()) {
    const bool is_over = token.expire_time().seconds() < absl::ToUnixSeconds(auth::CalendarNow());
    expires = is_over ? "expired" : TimeText(token.expire_time());
  }
  return {token.name(),
          absl::StrJoin(token.allow(), ","),
          token.certificate_name().empty() ? "-" : token.certificate_name(),
          expires,
          token.has_last_use_time() ? TimeText(token.last_use_time()) : "never",
          TokenLimitsText(token.limits()),
          token.sqs_access_key_id().empty() ? "-" : token.sqs_access_key_id()};
}

void WarnIfTokenFileIsPublic() {
  struct stat output = {};
  if (fstat(STDOUT_FILENO, &output) != 0 || !S_ISREG(output.st_mode)) return;
  if ((output.st_mode & S_IROTH) == 0) return;
  std::fputs("holdfast: warning: other users can read the token's file: run chmod 600 on it\n",
             stderr);
}

absl::Status RunTokenCreate(const TokenArguments& arguments, Client* client, CliContext* context) {
  auth::v1::CreateTokenRequest request = arguments.request;
  for (const std::string& entry : arguments.allow) request.add_allow(entry);
  if (arguments.expires.has_value()) *request.mutable_lifetime() = ToProto(*arguments.expires);
  request.set_sqs(arguments.sqs);
  ASSIGN_OR_RETURN(const auto response,
                   CallTokens<auth::v1::CreateTokenResponse>(client, "CreateToken", request));
  const std::string& secret = arguments.sqs ? response.sqs_secret_access_key() : response.secret();
  if (!secret.empty()) WarnIfTokenFileIsPublic();
  if (response.tokens_are_optional()) {
    std::fputs(
        "holdfast: warning: this node does not require tokens, so a client without one may still "
        "read and delete all jobs. Set --auth required on every node\n",
        stderr);
  }
  if (context->json()) {
    nlohmann::json json = TokenJson(response.token());
    if (!secret.empty()) json[arguments.sqs ? "sqs_secret_access_key" : "secret"] = secret;
    context->PrintJson(json);
    return absl::OkStatus();
  }
  std::fprintf(stderr, "Created '%s' with %s.%s\n", request.name().c_str(),
               Printable(absl::StrJoin(response.token().allow(), ",")).c_str(),
               secret.empty() ? "" : " The token is shown only once.");
  if (arguments.sqs) {
    std::printf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n",
                Printable(response.token().sqs_access_key_id()).c_str(), Printable(secret).c_str());
  } else if (!secret.empty()) {
    std::puts(Printable(secret).c_str());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<auth::v1::Token>> FetchAllTokens(Client* client) {
  std::vector<auth::v1::Token> tokens;
  auth::v1::ListTokensRequest request;
  do {
    ASSIGN_OR_RETURN(const auto page,
                     CallTokens<auth::v1::ListTokensResponse>(client, "ListTokens", request));
    tokens.insert(tokens.end(), page.tokens().begin(), page.tokens().end());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return tokens;
}

absl::Status RunTokenList(const TokenArguments& /*arguments*/, Client* client,
                          CliContext* context) {
  std::vector<std::vector<std::string>> rows = {
      {"NAME", "ALLOW", "CERTIFICATE", "EXPIRES", "LAST USED", "LIMITS", "SQS KEY"}};
  nlohmann::json list = nlohmann::json::array();
  bool has_sqs_keys = false;
  ASSIGN_OR_RETURN(const std::vector<auth::v1::Token> tokens, FetchAllTokens(client));
  for (const auth::v1::Token& token : tokens) {
    list.push_back(TokenJson(token));
    rows.push_back(TokenRow(token));
    has_sqs_keys = has_sqs_keys || !token.sqs_access_key_id().empty();
  }
  if (!has_sqs_keys) {
    for (std::vector<std::string>& row : rows) row.pop_back();
  }
  if (context->json()) {
    context->PrintJson(list);
  } else {
    std::fputs(TableText(rows).c_str(), stdout);
  }
  return absl::OkStatus();
}

bool IsLastAdminToken(const std::vector<auth::v1::Token>& tokens, const std::string& name) {
  std::vector<std::string> admins;
  for (const auth::v1::Token& token : tokens) {
    const bool has_expired =
        token.has_expire_time() &&
        token.expire_time().seconds() <= absl::ToUnixSeconds(auth::CalendarNow());
    if (!has_expired && std::ranges::count(token.allow(), "admin") > 0) {
      admins.push_back(token.name());
    }
  }
  return admins == std::vector{name};
}

void PrintTokenSubscriptions(const auth::v1::RevokeTokenResponse& response, CliContext* context) {
  if (response.incomplete()) {
    std::fputs("holdfast: the token is revoked, but the search for its subscribers is incomplete\n",
               stderr);
  }
  if (response.subscriptions().empty()) return;
  std::fputs("holdfast: subscribers that the token added still get jobs. To remove them:\n",
             stderr);
  for (const auth::v1::TokenSubscription& each : response.subscriptions()) {
    if (context->json())
      context->PrintJson({{"queue", each.queue()}, {"subscriber", each.subscriber()}});
    // The token's holder chose the name, so it must not pass for a flag.
    std::fprintf(stderr, "  %s %s%s %s\n", context->Pastable("holdfast push unsubscribe").c_str(),
                 each.subscriber().starts_with('-') ? "-- " : "", ShellWord(each.queue()).c_str(),
                 ShellWord(each.subscriber()).c_str());
  }
}

absl::Status RunTokenRevoke(const TokenArguments& arguments, Client* client, CliContext* context) {
  const std::string& name = arguments.request.name();
  // In a script, a failed list must not prevent the revocation.
  const absl::StatusOr<std::vector<auth::v1::Token>> tokens = FetchAllTokens(client);
  if (!arguments.yes && arguments.data_dir.empty()) {
    if (WasTypedAtTerminal()) RETURN_IF_ERROR(tokens.status());
    const bool is_last = tokens.ok() && IsLastAdminToken(*tokens, name);
    const std::string action = absl::StrCat(
        "revoke ", Printable(name), ", the last stored admin token (to create another, ",
        "you may need holdfast token create --data-dir on a node)");
    if (is_last && !ConfirmRisk(context, action)) return absl::OkStatus();
  }
  auth::v1::RevokeTokenRequest request;
  request.set_name(name);
  ASSIGN_OR_RETURN(const auto response,
                   CallTokens<auth::v1::RevokeTokenResponse>(client, "RevokeToken", request));
  PrintTokenSubscriptions(response, context);
  if (!tokens.ok()) return absl::OkStatus();
  for (const auth::v1::Token& token : *tokens) {
    if (token.name() == name) WarnOfTokenLeftovers(token, client);
  }
  return absl::OkStatus();
}

absl::Status RunTokenWhoami(const TokenArguments& /*arguments*/, Client* client,
                            CliContext* context) {
  ASSIGN_OR_RETURN(const auto me, CallTokens<auth::v1::Identity>(client, "GetIdentity",
                                                                 auth::v1::GetIdentityRequest()));
  const std::vector<std::string> allow(me.allow().begin(), me.allow().end());
  if (context->json()) {
    context->PrintJson(
        {{"name", me.name()}, {"allow", allow}, {"limits", TokenLimits(me.limits())}});
    return absl::OkStatus();
  }
  const std::string text = TableText({{"NAME", "ALLOW", "LIMITS"},
                                      {me.name().empty() ? "(anonymous)" : me.name(),
                                       absl::StrJoin(allow, ","), TokenLimitsText(me.limits())}});
  std::fputs(text.c_str(), stdout);
  return absl::OkStatus();
}

using TokenCommand = absl::Status (*)(const TokenArguments&, Client*, CliContext*);

void RunTokenCommand(TokenCommand command, const TokenArguments& arguments, CliContext* context) {
  if (!arguments.data_dir.empty()) context->IgnoreTokenFile();
  Client::Options options = context->client().options();
  if (context->exit_code() != kExitOk) return;
  auth::DiskProof proof;
  if (!arguments.data_dir.empty()) {
    if (const absl::Status placed = proof.PlaceIn(arguments.data_dir); !placed.ok())
      return context->Misuse(placed);
    options.credentials.token = proof.secret();
  }
  Client client(options);
  if (const absl::Status status = command(arguments, &client, context); !status.ok())
    context->Fail(status);
}

void AddTokenCreateFlags(CLI::App* create, TokenArguments* arguments) {
  create
      ->add_option("--allow", arguments->allow,
                   "Permissions, as in work:mail.*,enqueue:audit. For queues: enqueue, work, "
                   "inspect, manage. For the cluster: monitor, backup, admin")
      ->allow_extra_args(false);
  AddDuration(create, "--expires", &arguments->expires,
              "How long it works; default: until revoked");
  create->add_option("--certificate", *arguments->request.mutable_certificate_name(),
                     "Make no secret: identify clients by this name in their TLS certificate");
  create->add_flag("--sqs", arguments->sqs,
                   "Make an access key for SQS clients instead of a bearer token");
  for (const TokenLimitFlag& limit : kTokenLimitFlags) {
    const auto set = [arguments, limit](const std::string& text) {
      auth::v1::Limits::GetReflection()->SetUInt64(arguments->request.mutable_limits(),
                                                   FieldOfLimit(limit), *limit.parse(text));
    };
    create->add_option_function<std::string>(limit.flag, set, limit.help)
        ->type_name(limit.parse == ParseSize ? "SIZE" : "N")
        ->check([limit](const std::string& text) {
          return std::string(limit.parse(text).status().message());
        });
  }
}

}  // namespace

void AddTokenCommands(CLI::App* app, CliContext* context) {
  CLI::App* const group = app->add_subcommand("token", "Creates, lists and revokes tokens");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<TokenArguments>();
  const auto add = [&](const char* name, const char* help, TokenCommand run) {
    return group->add_subcommand(name, help)->callback([arguments, context, run] {
      RunTokenCommand(run, *arguments, context);
    });
  };
  CLI::App* const create = add(
      "create", "Creates a token and prints it; the first one is an admin token", RunTokenCreate);
  CLI::App* const list = add("list", "Lists tokens, without their secrets", RunTokenList);
  CLI::App* const revoke = add("revoke", "Deletes a token and ends its streams", RunTokenRevoke);
  add("whoami", "Shows your identity, permissions and limits", RunTokenWhoami);
  AddTokenCreateFlags(create, arguments.get());
  revoke->add_flag("--yes", arguments->yes, "Do not ask, even for the last admin token");
  for (CLI::App* command : {create, revoke}) {
    command->add_option("name", *arguments->request.mutable_name(), "The token's name")->required();
  }
  for (CLI::App* command : {create, list, revoke}) {
    command->add_option("--data-dir,--data", arguments->data_dir,
                        "Instead of an admin token: the data directory of the node at --endpoint");
  }
}

}  // namespace holdfast
