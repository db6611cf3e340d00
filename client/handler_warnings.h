// Finds the mistakes of a job's handler that the server cannot see. They are only logged, because
// the job has already run.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLIENT_HANDLER_WARNINGS_H_
#define HOLDFAST_CLIENT_HANDLER_WARNINGS_H_

#include <string>
#include <vector>

#include "client/client_warnings.h"
#include "client/verdict.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// Marks the calling thread as one that runs handlers for `queues`, for a worker whose client has
// `warnings`. Both must outlive the thread.
void MarkHandlerThread(const std::vector<std::string>* queues, const ClientWarnings* warnings);
// Call this before the thread waits for a job of `queue`.
void WarnOfWaitForOwnWorker(const std::string& queue, ClientWarnings* warnings);

// Warns if the job is done and keeps a result, but the verdict's result was too large.
void WarnOfLostResult(const v1::Job& job, const Verdict& verdict, ClientWarnings* warnings);

// Warns if SIGTERM would kill the process. A program that blocks it probably uses sigwait.
void WarnOfUnhandledSigterm(ClientWarnings* warnings);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_HANDLER_WARNINGS_H_
