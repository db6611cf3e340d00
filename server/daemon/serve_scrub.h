// The node's background check of its stored files.
//
// Damage that this finds does not stop the node. No call has needed those bytes, and the node may
// be needed for a quorum, or hold the last copy of everything else.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_SCRUB_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_SCRUB_H_

#include <memory>
#include <string>

#include "storage/scrubber.h"
#include "storage/stored_files.h"

namespace holdfast {

// Both stores must outlive the result.
std::unique_ptr<Scrubber> StartScrubber(const StoredFiles* log, const StoredFiles* state);

// A sentence for operators. "": no damage is known. Any thread.
std::string DamagedFileFinding(const Scrubber& scrubber);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_SCRUB_H_
