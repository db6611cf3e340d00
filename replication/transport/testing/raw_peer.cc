#include "replication/transport/testing/raw_peer.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

namespace holdfast {

RawPeer::RawPeer(const std::string& address, StreamKind kind) {
  grpc::GenericStub stub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));
  stream_ = stub.PrepareCall(&context_, MethodOf(kind), &queue_);
  stream_->StartCall(nullptr);
  Next();
}

RawPeer::~RawPeer() {
  context_.TryCancel();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

bool RawPeer::Next() {
  void* tag = nullptr;
  bool ok = false;
  return queue_.Next(&tag, &ok) && ok;
}

bool RawPeer::Write(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  stream_->Write(grpc::ByteBuffer(&slice, 1), nullptr);
  return Next();
}

bool RawPeer::WriteFrame(const peer::v1::PeerFrame& frame) {
  return Write(frame.SerializeAsString());
}

bool RawPeer::Read(std::string* bytes) {
  grpc::ByteBuffer buffer;
  grpc::Slice slice;
  stream_->Read(&buffer, nullptr);
  if (!Next() || !buffer.DumpToSingleSlice(&slice).ok()) return false;
  bytes->assign(slice.begin(), slice.end());
  return true;
}

grpc::Status RawPeer::Finish() {
  std::string bytes;
  while (Read(&bytes)) {
  }
  grpc::Status status;
  stream_->Finish(&status, nullptr);
  Next();
  return status;
}

}  // namespace holdfast
