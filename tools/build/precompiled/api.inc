// The libraries' headers and the generated ones that most sources include.

#include "tools/build/precompiled/libraries.inc"

#include "proto/holdfast/v1/admin.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
