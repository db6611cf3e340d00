// Also the engine's headers. Only for the sanitizers' builds: clang-tidy would not see these
// headers, and an edit of one of them recompiles everything.

#include "tools/build/precompiled/api.inc"

#include "queue/machine.h"
#include "rpc/connection.h"
#include "server/engine/node/node_engine.h"
