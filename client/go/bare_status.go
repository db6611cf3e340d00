package holdfast

import (
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
)

// A bare status has no ErrorInfo. Only its text shows whether it comes from a node's transport,
// from this process, or from a proxy or another program. The last kind is called foreign.
var (
	finalTexts = beginsWith(
		// From a node.
		`This node has no such (method|service)\.`, `This method requires a node certificate`,
		`The request is malformed, or has`, `The metadata has \d+ bytes`, `The grpc-encoding must be`,
		`(SERVER: )?Received message larger than max`, `received (initial )?metadata size exceeds`,
		// From this process.
		`holdfast: token must be`, `grpc: message too large`, `grpc: compressor `,
		`trying to send message larger than max`,
		// A length from 500 MB is the start of a text, such as a proxy's page.
		`grpc: received message larger than max \([1-4]?\d{1,8} `,
	)
	temporaryTexts = beginsWith(
		// From a node.
		`Too many connections\.`, `The node (is about to stop|is overloaded|ended the call)`,
		`The call ended (without|in the middle)`, `The rest of a message`, `A message('s| cannot)`,
		`Cancelling all calls`, `Server [Ss]hutdown`,
		// From this process.
		`could not get a token`, `the node `, `EOF$`, `header list size to send`,
		`(last )?connection error`, `error reading from server`, `closing (transport|connection)`,
		`keepalive ping`, `transport is closing`, `the connection is draining`, `write tcp`,
		`(grpc: )?the connection is (drained|closing)`, `no active streams`, `received goaway`,
	)
	httpStatus = regexp.MustCompile(`^unexpected HTTP status code received from server: (\d{3})`)
	notHTTP2   = regexp.MustCompile(`server preface: http2: .*frame too large|not a settings frame`)
)

const foreignRunesMax = 100

func beginsWith(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile("^(" + strings.Join(patterns, "|") + ")")
}

// fromBareStatus leaves the outcome unknown, because the node may have done its work before.
func fromBareStatus(code codes.Code, text string) *Error {
	e := &Error{Code: code, Message: text, OutcomeUnknown: true, transient: true}
	switch http := httpStatus.FindStringSubmatch(text); {
	case strings.HasPrefix(text, "grpc: error while marshaling"):
		return invalid("request", "cannot be encoded: %s", text)
	case finalTexts.MatchString(text):
		e.transient = false
	case http != nil:
		e.foreign = "HTTP " + http[1]
	case notHTTP2.MatchString(text):
		e.foreign = "not HTTP/2"
	case temporaryTexts.MatchString(text), code == codes.DeadlineExceeded,
		code == codes.Canceled && !strings.Contains(text, "RST_STREAM"):
	case text == "":
		e.foreign = "gRPC status " + code.String()
	default:
		e.foreign = fmt.Sprintf("gRPC status %v, %+.*q", code, foreignRunesMax, text)
	}
	if e.foreign != "" {
		e.Code = codes.Unavailable // A foreign code says nothing about the request or the token.
	}
	return e
}
