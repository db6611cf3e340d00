// The bodies of the commands that can use the outbox. Internal to server/engine/codec, with the
// conventions of field_codec.h. Layout: FORMAT.md, "Command".

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_OUTBOX_COMMAND_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_OUTBOX_COMMAND_CODEC_H_

#include <string>

#include "base/coding.h"
#include "queue/model/command.h"

namespace holdfast {

// The end of an enqueue.
void PutBatchChange(std::string* out, const BatchChange& batch);
bool ReadBatchChange(ByteReader* in, BatchChange* batch);

void PutBody(std::string* out, const CompleteCommand& body);
bool ReadBody(ByteReader* in, CompleteCommand* body);
void PutBody(std::string* out, const SettlePushCommand& body);
bool ReadBody(ByteReader* in, SettlePushCommand* body);
bool HasPushStatuses(const MoveCommand& body);
void PutBody(std::string* out, const MoveCommand& body);
bool ReadBody(ByteReader* in, MoveCommand* body);
void PutBody(std::string* out, const DeliverCommand& body);
bool ReadBody(ByteReader* in, DeliverCommand* body);
void PutBody(std::string* out, const AcknowledgeCommand& body);
bool ReadBody(ByteReader* in, AcknowledgeCommand* body);
void PutBody(std::string* out, const PutOutboxCommand& body);
bool ReadBody(ByteReader* in, PutOutboxCommand* body);
void PutBody(std::string* out, const CancelBatchCommand& body);
bool ReadBody(ByteReader* in, CancelBatchCommand* body);
void PutBody(std::string* out, const FinishBatchCommand& body);
bool ReadBody(ByteReader* in, FinishBatchCommand* body);
void PutBody(std::string* out, const CancelChildrenCommand& body);
bool ReadBody(ByteReader* in, CancelChildrenCommand* body);
void PutBody(std::string* out, const SendCommand& body);
bool ReadBody(ByteReader* in, SendCommand* body);
void PutBody(std::string* out, const KickJobsCommand& body);
bool ReadBody(ByteReader* in, KickJobsCommand* body);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_OUTBOX_COMMAND_CODEC_H_
