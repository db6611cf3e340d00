// Brings a Complete up to date with its job's steps, which the machine cannot read.
//
// The machine replays a job whose worker has missed a row, so steady messages could keep the job
// from ending its run. A replay is useless if it must end in the same way. The command then counts
// the new messages as seen and unread, and a restart takes them along.
//
// A restart drops the rows that name stray children, so those children are cancelled first.
//
// If the worker has named its unread rows, the command gets those (unread_messages.h).
//
// Bounds: without named rows, 8 MiB of steps in the command, beyond which the job is replayed. With
// them, 128 MiB in all calls of the node, beyond which a call gets RESOURCE_EXHAUSTED.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_CATCH_UP_H_
#define HOLDFAST_SERVER_API_CATCH_UP_H_

#include "base/executor.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast {

// True for a restart, for the sleep of a job with messages, and for a finish that already leaves
// some unread. Any other finish needs its replay, in which the worker warns of the message.
bool NeedsCatchUp(const CompleteCommand& command);

// Copies the command. REQUIRES: it NeedsCatchUp, and `engine` lives until `done` has been called.
void CatchUpAndExecute(Engine* engine, Executor* loop, const Command& command, ExecuteDone done,
                       ClientKey client);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_CATCH_UP_H_
