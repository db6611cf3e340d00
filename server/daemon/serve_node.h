// A node that `holdfast serve` runs. Only its start and its stop see all parts.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_NODE_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_NODE_H_

#include "server/daemon/serve_parts.h"

namespace holdfast {

// The parts are destroyed from the last to the first, after StopInOrder has stopped them.
struct ServedNode {
  ServedProcess process;
  ServedData data{&process};
  ServedMember member{&data};
  ServedServices services{&member};
  ServedPorts ports{&services};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_NODE_H_
