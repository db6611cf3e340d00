// Copes with a parent that starts this process without standard input, output or error.
//
// Thread-safety: call them before any thread opens a file.

#ifndef HOLDFAST_CLI_OUTPUT_STANDARD_STREAMS_H_
#define HOLDFAST_CLI_OUTPUT_STANDARD_STREAMS_H_

namespace holdfast {

// Fills those of the descriptors 0, 1 and 2 that are closed. Otherwise, the next socket or data
// file would take the number and get the stream's bytes. Reading or writing such a stream still
// fails, so it cannot pass for an empty input or a complete output.
void OccupyClosedStreams();

// Sends standard output and error to /dev/null if they are not open for writing.
void DiscardUnwritableStreams();

}  // namespace holdfast

#endif  // HOLDFAST_CLI_OUTPUT_STANDARD_STREAMS_H_
