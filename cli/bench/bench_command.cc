#include "cli/bench/bench_command.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "base/printable.h"
#include "base/spare_poller.h"
#include "cli/bench/bench_confirmation.h"
#include "cli/bench/bench_run.h"
#include "cli/bench/scenarios.h"
#include "cli/flags/credential_flags.h"
#include "client/endpoint_list.h"

namespace holdfast {
namespace {

// Each caller of the library is a thread.
constexpr uint32_t kLibraryCallersMax = 1000;

struct Scenario {
  void (*with_grpc)(BenchRun*) = nullptr;
  void (*with_library)(BenchRun*) = nullptr;  // nullptr: the library has no such load
};

const std::map<std::string, Scenario>& Scenarios() {
  static const auto* const scenarios = new std::map<std::string, Scenario>{
      {"ping", {RunPing}},
      {"enqueue", {RunEnqueue, RunLibraryEnqueue}},
      {"enqueue-stream", {RunEnqueueStream}},
      {"consume", {RunConsume, RunLibraryConsume}},
      {"cycle", {RunCycle, RunLibraryCycle}},
      {"drain", {RunDrain}},
      {"work", {RunWork}},
  };
  return *scenarios;
}

void PrintText(const std::string& scenario, const BenchRun::Report& report) {
  const double rate = report.seconds > 0 ? static_cast<double>(report.jobs) / report.seconds : 0;
  std::printf("%s: %llu jobs in %.3f s, %.0f jobs/s, %llu failures\n", scenario.c_str(),
              static_cast<unsigned long long>(report.jobs), report.seconds, rate,
              static_cast<unsigned long long>(report.failures));
  std::printf("latency ms: p50 %.3f  p90 %.3f  p99 %.3f  p99.9 %.3f  max %.3f\n",
              static_cast<double>(report.latency.Percentile(0.5)) / 1e3,
              static_cast<double>(report.latency.Percentile(0.9)) / 1e3,
              static_cast<double>(report.latency.Percentile(0.99)) / 1e3,
              static_cast<double>(report.latency.Percentile(0.999)) / 1e3,
              static_cast<double>(report.latency.max_micros()) / 1e3);
  if (report.failures > 0) std::printf("first failure: %s\n", report.first_failure.c_str());
}

void PrintJson(const std::string& scenario, const BenchRun::Report& report) {
  const double rate = report.seconds > 0 ? static_cast<double>(report.jobs) / report.seconds : 0;
  const nlohmann::json json = {
      {"scenario", scenario},
      {"jobs", report.jobs},
      {"seconds", report.seconds},
      {"jobs_per_second", rate},
      {"failures", report.failures},
      {"first_failure", report.first_failure},
      {"latency_micros",
       {{"p50", report.latency.Percentile(0.5)},
        {"p90", report.latency.Percentile(0.9)},
        {"p99", report.latency.Percentile(0.99)},
        {"p99_9", report.latency.Percentile(0.999)},
        {"max", report.latency.max_micros()}}},
  };
  std::printf("%s\n", json.dump(2).c_str());
}

// Enqueues the backlog; false, with a message, if that did not work.
bool Fill(const BenchOptions& options, uint64_t backlog) {
  BenchOptions fill = options;
  fill.jobs = backlog;
  fill.seconds = 0;
  fill.rate = 0;
  if (fill.queues > 1) fill.batch = 1;  // one message is for one queue
  fill.window = fill.queues > 1 ? 1000 : fill.window;
  BenchRun run(fill);
  RunEnqueueStream(&run);
  const BenchRun::Report report = run.Finish();
  if (report.failures == 0) return true;
  std::fprintf(stderr, "holdfast bench: the backlog could not be enqueued: %s\n",
               report.first_failure.c_str());
  return false;
}

// Returns false, after a message, if the options cannot work.
bool CompleteBenchOptions(const CredentialFlags& flags, BenchOptions* options) {
  if (options->jobs == 0 && options->seconds == 0) {
    std::fprintf(stderr,
                 "holdfast bench: set --jobs or --seconds; with both at 0, it would never end\n");
    return false;
  }
  const auto credentials = flags.Load();
  if (!credentials.ok()) {
    std::fprintf(stderr, "holdfast bench: %s\n",
                 Printable(std::string(credentials.status().message())).c_str());
    return false;
  }
  options->credentials = *credentials;
  return true;
}

// Why the C++ library cannot make this load. Empty: it can.
std::string WhyNotLibrary(const CLI::App& app, const std::string& scenario,
                          const BenchOptions& options) {
  if (Scenarios().at(scenario).with_library == nullptr)
    return "it runs only enqueue, consume and cycle";
  if (app.count("--connections") > 0) return "it has one connection per node; omit --connections";
  if (options.in_flight > kLibraryCallersMax)
    return "each caller is a thread; set --in-flight to at most 1000";
  return "";
}

void AddLoadFlags(CLI::App* app, BenchOptions* options, uint64_t* backlog) {
  const auto add = [&](const char* flag, auto& value, const char* help, auto low, auto high) {
    using T = std::decay_t<decltype(value)>;
    app->add_option(flag, value, help)
        ->capture_default_str()
        ->check(CLI::Range(static_cast<T>(low), static_cast<T>(high)));
  };
  app->add_option("--queue", options->queue, "Queue, or prefix of the queues")
      ->capture_default_str();
  add("--queues", options->queues, "Number of queues", 1, 10'000'000);
  add("--body-bytes", options->body_bytes, "Size of each body", 0, 64 << 20);
  add("--jobs", options->jobs, "Stop after this many jobs; 0: no limit", 0, int64_t{1} << 40);
  add("--seconds", options->seconds, "Stop after this many seconds; 0: no limit", 0, 1e6);
  add("--in-flight", options->in_flight, "Concurrent unary calls or workers", 1, 100'000);
  add("--connections", options->connections, "Connections for unary calls and for work", 1, 1000);
  add("--streams", options->streams, "Concurrent streams, each on its own connection", 1, 1000);
  add("--batch", options->batch, "Jobs per message or settlement", 1, 1000);
  add("--window", options->window, "Unacknowledged messages per stream", 1, 10'000);
  add("--credits", options->credits, "Leased jobs per stream", 1, 10'000);
  add("--rate", options->rate,
      "Total operations per second, with latency from the planned start; 0: no limit", 0, 1e9);
  add("--backlog", *backlog, "Jobs to enqueue before the measurement", 0, int64_t{1} << 40);
}

}  // namespace

int RunBenchCommand(int argc, const char* const* argv) {
  BenchOptions options;
  std::string scenario;
  std::string format = "text";
  std::string client;
  uint64_t backlog = 0;
  bool yes = false;
  CLI::App app(
      "Measures throughput and latency under load.\n"
      "  ping            unary Check of grpc.health.v1, the cost of an empty call\n"
      "  enqueue         unary Enqueue\n"
      "  enqueue-stream  EnqueueStream\n"
      "  consume         unary Reserve and Delete until nothing is ready\n"
      "  cycle           unary Enqueue, Reserve, Delete\n"
      "  work            like cycle, with an EnqueueStream and a Work stream for each worker\n"
      "  drain           Work stream: reserve and delete until nothing is ready",
      "holdfast bench");
  std::vector<std::string> names;
  for (const auto& [name, run] : Scenarios()) names.push_back(name);
  app.add_option("scenario", scenario, "What to measure")->required()->check(CLI::IsMember(names));
  app.add_option("--endpoint", options.endpoint,
                 "HOST:PORT of a node, or of several nodes, separated by commas")
      ->envname("HOLDFAST_ENDPOINT")
      ->capture_default_str()
      ->check([](const std::string& text) {
        const auto parsed = ParseEndpoints(text);
        return parsed.ok() ? std::string() : Printable(std::string(parsed.status().message()));
      });
  AddLoadFlags(&app, &options, &backlog);
  app.add_option("--client", client,
                 "library: the C++ library, whose threads share calls. grpc: one call for each "
                 "job. Default: library for enqueue, consume and cycle without --connections")
      ->check(CLI::IsMember({"library", "grpc"}));
  app.add_option("--format", format, "text or json")
      ->capture_default_str()
      ->check(CLI::IsMember({"text", "json"}));
  CredentialFlags credentials;
  credentials.AddTo(&app);
  app.add_flag("--yes", yes, "Do not ask, and delete the jobs that are already in --queue");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (!CompleteBenchOptions(credentials, &options)) return 2;
  const std::string why_not = WhyNotLibrary(app, scenario, options);
  if (client == "library" && !why_not.empty()) {
    std::fprintf(stderr, "holdfast bench: cannot use --client library: %s\n", why_not.c_str());
    return 2;
  }
  const bool deletes = scenario != "ping" && !scenario.starts_with("enqueue");
  if (deletes && !yes && !ConfirmBenchDeletions(options)) return 1;
  const Scenario& runs = Scenarios().at(scenario);
  if (backlog > 0 && !Fill(options, backlog)) return 1;
  // A SparePoller starts gRPC's callback threads. One of them would then read each response for the
  // library's blocking calls, and wake the caller, which otherwise reads it itself.
  const bool uses_library = client != "grpc" && why_not.empty();
  std::optional<SparePoller> spare_poller;
  if (!uses_library) spare_poller.emplace();
  BenchRun run(options);
  (uses_library ? runs.with_library : runs.with_grpc)(&run);
  const BenchRun::Report report = run.Finish();
  format == "json" ? PrintJson(scenario, report) : PrintText(scenario, report);
  return report.failures == 0 ? 0 : 1;
}

}  // namespace holdfast
