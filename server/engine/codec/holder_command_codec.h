// The bodies of the commands about holders. Internal to server/engine/codec, with the conventions
// of field_codec.h. Layout: FORMAT.md, "Command".

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_HOLDER_COMMAND_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_HOLDER_COMMAND_CODEC_H_

#include <string>

#include "base/coding.h"
#include "queue/model/command.h"

namespace holdfast {

// True if the command uses the fields of kLevelOfTakeovers.
inline bool HasTakeoverFields(const AbandonCommand& body) {
  return body.holder != Holder() || body.has_arrived;
}

void PutBody(std::string* out, const AbandonCommand& body);
bool ReadBody(ByteReader* in, AbandonCommand* body);
void PutBody(std::string* out, const AdoptCommand& body);
bool ReadBody(ByteReader* in, AdoptCommand* body);
void PutBody(std::string* out, const NotifyHolderCommand& body);
bool ReadBody(ByteReader* in, NotifyHolderCommand* body);
void PutBody(std::string* out, const ReportCommand& body);
bool ReadBody(ByteReader* in, ReportCommand* body);
void PutBody(std::string* out, const CloseHolderCommand& body);
bool ReadBody(ByteReader* in, CloseHolderCommand* body);
void PutBody(std::string* out, const NodeLostCommand& body);
bool ReadBody(ByteReader* in, NodeLostCommand* body);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_HOLDER_COMMAND_CODEC_H_
