#include "server/engine/codec/holder_command_codec.h"

#include <cstdint>

#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/list_codec.h"

namespace holdfast {
namespace {

enum AdoptFlag : uint8_t { kAdoptOrLease = 1, kAdoptOnlyOwn = 2 };

}  // namespace

void PutBody(std::string* out, const AbandonCommand& body) {
  field_codec::Put(out, body.grace);
  PutLeases(out, body.leases);
  if (!HasTakeoverFields(body)) return;
  PutFixed8(out, body.has_arrived ? 1 : 0);
  field_codec::Put(out, body.holder);
}
bool ReadBody(ByteReader* in, AbandonCommand* body) {
  if (!field_codec::Read(in, &body->grace) || !ReadLeases(in, &body->leases)) return false;
  if (in->remaining() == 0) return true;
  uint8_t flags = 0;
  if (!field_codec::ReadFlags(in, 1, &flags)) return false;
  body->has_arrived = flags != 0;
  return field_codec::Read(in, &body->holder) && HasTakeoverFields(*body);
}

void PutBody(std::string* out, const AdoptCommand& body) {
  PutFixed8(out, static_cast<uint8_t>((body.or_lease ? kAdoptOrLease : 0) |
                                      (body.only_own ? kAdoptOnlyOwn : 0)));
  field_codec::Put(out, body.holder);
  field_codec::Put(out, body.run);
  PutLeases(out, body.leases);
}
bool ReadBody(ByteReader* in, AdoptCommand* body) {
  uint8_t flags = 0;
  if (!field_codec::ReadFlags(in, kAdoptOrLease | kAdoptOnlyOwn, &flags)) return false;
  body->or_lease = (flags & kAdoptOrLease) != 0;
  body->only_own = (flags & kAdoptOnlyOwn) != 0;
  return field_codec::Read(in, &body->holder) && field_codec::Read(in, &body->run) &&
         ReadLeases(in, &body->leases);
}

void PutBody(std::string* out, const NotifyHolderCommand& body) {
  field_codec::Put(out, body.holder);
  PutLeases(out, body.leases);
}
bool ReadBody(ByteReader* in, NotifyHolderCommand* body) {
  return field_codec::Read(in, &body->holder) && ReadLeases(in, &body->leases);
}

void PutBody(std::string* out, const ReportCommand& body) {
  PutBytes(out, body.queue);
  field_codec::Put(out, body.holder);
  PutLeases(out, body.received, kReportedLeasesMax);
}
bool ReadBody(ByteReader* in, ReportCommand* body) {
  return in->Bytes(&body->queue) && field_codec::Read(in, &body->holder) &&
         ReadLeases(in, &body->received, kReportedLeasesMax);
}

void PutBody(std::string* out, const CloseHolderCommand& body) {
  field_codec::Put(out, body.holder);
  if (body.end != HolderEnd::kOrderly) field_codec::PutEnum(out, body.end);
}
bool ReadBody(ByteReader* in, CloseHolderCommand* body) {
  return field_codec::Read(in, &body->holder) &&
         (in->remaining() == 0 || (field_codec::ReadEnum(in, HolderEnd::kLeft, &body->end) &&
                                   body->end != HolderEnd::kOrderly));
}

void PutBody(std::string* out, const NodeLostCommand& body) {
  field_codec::Put(out, body.node);
  field_codec::Put(out, body.incarnation);
}
bool ReadBody(ByteReader* in, NodeLostCommand* body) {
  return field_codec::Read(in, &body->node) && field_codec::Read(in, &body->incarnation);
}

}  // namespace holdfast
