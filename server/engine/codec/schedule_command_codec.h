// The bodies of the commands about schedules. Internal to server/engine/codec, with the conventions
// of field_codec.h. Layout: FORMAT.md, "Command".

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_SCHEDULE_COMMAND_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_SCHEDULE_COMMAND_CODEC_H_

#include <string>

#include "base/coding.h"
#include "queue/model/command.h"

namespace holdfast {

void PutBody(std::string* out, const PutScheduleCommand& body);
bool ReadBody(ByteReader* in, PutScheduleCommand* body);
void PutBody(std::string* out, const DeleteScheduleCommand& body);
bool ReadBody(ByteReader* in, DeleteScheduleCommand* body);
void PutBody(std::string* out, const TickCommand& body);
bool ReadBody(ByteReader* in, TickCommand* body);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_SCHEDULE_COMMAND_CODEC_H_
