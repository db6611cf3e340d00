#include "tests/cluster/chaos/ordered_producer.h"

#include <cstdint>
#include <thread>

#include "absl/time/clock.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/connection.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kOrderedStreamLasts = absl::Seconds(10);
constexpr absl::Duration kLastAcknowledgementWithin = absl::Seconds(10);

void RunOrderedStream(const OrderedProducerOptions& options, v1::Holdfast::StubInterface* node,
                      const StopSignal& stop, ObservationLog* log) {
  const uint64_t number = log->NewStreamNumber();
  const absl::Time end = absl::Now() + kOrderedStreamLasts;
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(end + kLastAcknowledgementWithin));
  const auto stream = node->EnqueueStream(&context);
  std::thread reader([&] {
    v1::EnqueueStreamResponse response;
    while (stream->Read(&response)) {
      for (const v1::EnqueueAcknowledgement& answer : response.acknowledgements()) {
        if (answer.results().empty() || answer.results(0).has_error()) continue;
        log->Record([&](Observations& seen) {
          seen.streamed.push_back({number, answer.sequence(), answer.results(0).job_id()});
        });
      }
    }
  });
  v1::EnqueueStreamRequest message;
  message.set_queue(options.queue);
  message.add_jobs()->set_body("in order");
  while (absl::Now() < end && stream->Write(message) && !stop.WaitFor(options.pause)) {
    message.set_sequence(message.sequence() + 1);
  }
  stream->WritesDone();
  reader.join();
  stream->Finish();
}

}  // namespace

void RunOrderedProducer(const OrderedProducerOptions& options, const StopSignal& stop,
                        ObservationLog* log) {
  bool has_failed = false;
  while (!stop.WaitFor(absl::Milliseconds(100))) {
    // On a busy machine, many short attempts would keep each other from ever succeeding.
    const absl::Duration patience = has_failed ? absl::Seconds(3) : absl::Milliseconds(400);
    const auto connection = Connection::Open(options.address, patience);
    has_failed = !connection.ok();
    if (connection.ok()) RunOrderedStream(options, (*connection)->stub(), stop, log);
  }
}

}  // namespace holdfast::testing
