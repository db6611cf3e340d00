// Carries an OpenTelemetry trace from producer to handler.
//
//   Client client({.endpoint = nodes, .inject = InjectTrace});
//   Worker worker(&client, {.queues = {"mail"}, .middleware = TraceJobs}, handler);
//
// It uses the global tracer provider and the W3C format. It is only a header, so the library does
// not depend on opentelemetry-cpp.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_TRACING_OPEN_TELEMETRY_H_
#define HOLDFAST_CLIENT_TRACING_OPEN_TELEMETRY_H_

#include <opentelemetry/context/runtime_context.h>
#include <opentelemetry/trace/context.h>
#include <opentelemetry/trace/propagation/http_trace_context.h>
#include <opentelemetry/trace/provider.h>
#include <opentelemetry/trace/scope.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/worker.h"

namespace holdfast {
namespace tracing_internal {

namespace trace = opentelemetry::trace;
using Attributes = std::map<std::string, std::string>;
using Text = opentelemetry::nostd::string_view;

class Carrier final : public opentelemetry::context::propagation::TextMapCarrier {
 public:
  explicit Carrier(Attributes* attributes) : attributes_(attributes) {}

  Text Get(Text key) const noexcept override {
    const auto found = attributes_->find(std::string(key));
    return found == attributes_->end() ? Text("") : Text(found->second);
  }
  void Set(Text key, Text value) noexcept override {
    attributes_->emplace(std::string(key), std::string(value));
  }

 private:
  Attributes* const attributes_;
};

inline opentelemetry::nostd::shared_ptr<trace::Span> StartSpan(const v1::Job& job) {
  Attributes carried(job.attributes().begin(), job.attributes().end());
  opentelemetry::context::Context empty;
  const auto context = trace::propagation::HttpTraceContext().Extract(Carrier(&carried), empty);
  const trace::SpanContext producer = trace::GetSpan(context)->GetContext();

  trace::StartSpanOptions options;
  options.kind = trace::SpanKind::kConsumer;
  std::vector<std::pair<trace::SpanContext, Attributes>> links;
  if (job.attempts() <= 1) {
    options.parent = producer;
  } else if (producer.IsValid()) {
    links.emplace_back(producer, Attributes());
  }
  const Attributes facts = {{"messaging.system", "holdfast"},
                            {"messaging.destination.name", job.queue()},
                            {"messaging.message.id", std::to_string(job.id())}};
  const auto tracer = trace::Provider::GetTracerProvider()->GetTracer("holdfast");
  auto span = tracer->StartSpan("process " + job.queue(), facts, links, options);
  span->SetAttribute("holdfast.attempt", job.attempts());
  return span;
}

}  // namespace tracing_internal

// For Client::Options::inject. Adds the active span, if there is one.
inline void InjectTrace(std::map<std::string, std::string>* attributes) {
  tracing_internal::Carrier carrier(attributes);
  opentelemetry::trace::propagation::HttpTraceContext().Inject(
      carrier, opentelemetry::context::RuntimeContext::GetCurrent());
}

// For Worker::Options::middleware. Runs the handler in a span, which its follow-ups continue. The
// first attempt is part of the producer's trace, and later ones link to it.
inline Verdict TraceJobs(const WorkItem& item, const std::function<Verdict()>& next) {
  const auto span = tracing_internal::StartSpan(item.job());
  const opentelemetry::trace::Scope scope(span);
  Verdict verdict = next();
  tracing_internal::Attributes carried;
  InjectTrace(&carried);
  for (v1::FollowUp& follow_up : verdict.follow_ups) {
    follow_up.mutable_job()->mutable_attributes()->insert(carried.begin(), carried.end());
  }
  if (verdict.kind == Verdict::Kind::kFail || verdict.kind == Verdict::Kind::kBury ||
      item.timed_out()) {
    span->SetStatus(opentelemetry::trace::StatusCode::kError,
                    verdict.reason ? ToReport(*verdict.reason).message() : "");
  }
  span->End();
  return verdict;
}

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_TRACING_OPEN_TELEMETRY_H_
