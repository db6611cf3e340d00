// The functions that serve the actions. Each ends its call, at once or from a callback.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_HANDLERS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_HANDLERS_H_

#include "server/frontend/sqs/call.h"

namespace holdfast::sqs {

// send_messages.cc
void SendMessage(const CallPtr& call);
void SendMessageBatch(const CallPtr& call);

// receive_messages.cc
void ReceiveMessage(const CallPtr& call);

// settle_messages.cc
void DeleteMessage(const CallPtr& call);
void DeleteMessageBatch(const CallPtr& call);
void ChangeMessageVisibility(const CallPtr& call);
void ChangeMessageVisibilityBatch(const CallPtr& call);

// manage_queues.cc
void CreateQueue(const CallPtr& call);
void SetQueueAttributes(const CallPtr& call);
void TagQueue(const CallPtr& call);
void UntagQueue(const CallPtr& call);
void PurgeQueue(const CallPtr& call);
void DeleteQueue(const CallPtr& call);

// inspect_queues.cc
void GetQueueUrl(const CallPtr& call);
void GetQueueAttributes(const CallPtr& call);
void ListQueueTags(const CallPtr& call);
void ListQueues(const CallPtr& call);
void ListDeadLetterSourceQueues(const CallPtr& call);

// move_messages.cc
void StartMessageMoveTask(const CallPtr& call);
void ListMessageMoveTasks(const CallPtr& call);
void CancelMessageMoveTask(const CallPtr& call);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_HANDLERS_H_
