package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Classes of errors, for [errors.Is]. An error can belong to several.
var (
	// ErrInvalid means that an argument is wrong.
	ErrInvalid = errors.New("holdfast: invalid argument")
	// ErrTooLarge means that the job is larger than the server accepts.
	ErrTooLarge = errors.New("holdfast: too large")
	// ErrQueueFull means that the queue, or the outbox for it, has no room.
	ErrQueueFull = errors.New("holdfast: queue full")
	// ErrNotFound means that there is no such job, queue, batch, schedule or task.
	ErrNotFound = errors.New("holdfast: not found")
	// ErrDenied means that the token is invalid or lacks a permission.
	ErrDenied = errors.New("holdfast: access denied")
	// ErrUnavailable means that no node could answer the call in time.
	ErrUnavailable = errors.New("holdfast: unavailable")
	// ErrOutcomeUnknown means that the failed call may have been executed.
	ErrOutcomeUnknown = errors.New("holdfast: outcome unknown")
	// ErrLeaseLost means that the lease has ended, and another worker may have the job.
	ErrLeaseLost = errors.New("holdfast: lease lost")
	// ErrClosed means that the client is closed.
	ErrClosed = errors.New("holdfast: client closed")
	// ErrWarningRejected means that the call would get a warning, and the client has [WarningsError].
	ErrWarningRejected = errors.New("holdfast: warning rejected")
)

const warningRejected = "WARNING_REJECTED"

// Error describes a failed call, or one refused job of a call.
type Error struct {
	Code           codes.Code
	Reason         string // A name in docs/errors-and-limits.md. Empty if no node answered.
	Message        string
	Field          string        // With INVALID_FIELD: the path of the field.
	Warning        string        // With WARNING_REJECTED: the code of the warning.
	RetryAfter     time.Duration // The server's advice, or 0.
	OutcomeUnknown bool          // True if any attempt of the call may have been executed.

	transient bool   // The same request may succeed later or at another node.
	foreign   string // Describes a response that is not Holdfast's. Otherwise empty.
	cause     error
}

// Error returns the message and the reason.
func (e *Error) Error() string {
	text := fmt.Sprintf("holdfast: %s (%s)", e.Message, cmp.Or(e.Reason, e.Code.String()))
	if e.OutcomeUnknown {
		text += "; the call may have been executed"
	}
	return text
}

// Unwrap returns the local cause, such as the error of a context or a codec.
func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus makes the error work with gRPC's status package.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Message) }

// Is reports whether the error belongs to a class such as [ErrQueueFull].
func (e *Error) Is(class error) bool {
	switch class {
	case ErrInvalid:
		return e.Code == codes.InvalidArgument
	case ErrTooLarge:
		return e.tooLarge()
	case ErrQueueFull:
		return slices.Contains(queueFullReasons, e.Reason)
	case ErrNotFound:
		return e.Code == codes.NotFound
	case ErrDenied:
		return e.Code == codes.Unauthenticated || e.Code == codes.PermissionDenied
	case ErrUnavailable:
		return e.transient
	case ErrOutcomeUnknown:
		return e.OutcomeUnknown
	case ErrWarningRejected:
		return e.Reason == warningRejected
	case ErrLeaseLost:
		return e.Reason == "LEASE_INVALID"
	}
	return false
}

// ErrorOf converts the error of one item in a response to an [*Error]. It returns nil for nil.
func ErrorOf(item *statuspb.Status) error {
	if item == nil {
		return nil
	}
	e := fromStatus(status.FromProto(item))
	if e.foreign != "" { // No proxy writes an item, so its code counts.
		e.Code, e.foreign = codes.Code(item.Code), ""
		e.transient = !e.lasting() && e.Code != codes.ResourceExhausted
	}
	return e
}

func fromStatus(s *status.Status) *Error {
	e := &Error{Code: s.Code(), Message: s.Message()}
	for _, detail := range s.Details() {
		switch detail := detail.(type) {
		case *errdetails.ErrorInfo:
			if detail.Domain == "holdfast" {
				e.Reason, e.Field = detail.Reason, detail.Metadata["field"]
				e.Warning = detail.Metadata["warning"]
			}
		case *errdetails.RetryInfo:
			e.RetryAfter = detail.RetryDelay.AsDuration()
		}
	}
	switch {
	case slices.Contains(notNowReasons, e.Reason):
		e.transient = true
	case slices.Contains(unsureReasons, e.Reason):
		e.transient, e.OutcomeUnknown = true, true
	case slices.Contains(unsureFinalReasons, e.Reason):
		e.OutcomeUnknown = true
	case e.Reason == "":
		return fromBareStatus(e.Code, e.Message)
	}
	return e
}

// messageLimit ends the description of a request that is too large to be parsed.
const messageLimit = "(NodeInfo.message_bytes_max)"

// The server has no reason for sizes, and these fields can also be wrong in other ways.
var sizeProblem = regexp.MustCompile(
	`bytes (with the body|of body and attributes), more than|` + regexp.QuoteMeta(messageLimit))

func (e *Error) tooLarge() bool {
	if e.Reason == "INVALID_FIELD" {
		return strings.HasSuffix(e.Field, "body") || sizeProblem.MatchString(e.Message)
	}
	return e.Code == codes.ResourceExhausted && e.Reason == "" && !e.transient
}

// lasting reports whether only a change of the program or its token can help.
func (e *Error) lasting() bool {
	return e.Is(ErrInvalid) || e.Is(ErrDenied) || e.Code == codes.Unimplemented
}

// busy reports an overload that other nodes would only forward. A full disk may be local.
func (e *Error) busy() bool { return e.Code == codes.ResourceExhausted && e.Reason != "DISK_FULL" }

// isLimit reports a limit at which a Complete waits.
func (e *Error) isLimit() bool {
	return e.Reason == "OUTBOX_FULL" || e.Reason == "DISK_FULL" || e.Reason == "IDENTITY_LIMIT"
}

func (e *Error) isCertainLimit() bool { return e.isLimit() && !e.OutcomeUnknown }

func invalid(field, format string, args ...any) *Error {
	cause := fmt.Errorf(format, args...)
	return &Error{
		Code: codes.InvalidArgument, Reason: "INVALID_FIELD", Field: field,
		Message: field + " " + cause.Error(), cause: errors.Unwrap(cause),
	}
}

// interrupted returns the error of a call whose context has ended.
func interrupted(cause error, begin time.Time, s setback) *Error {
	e := Error{
		Code:    status.FromContextError(cause).Code(),
		Message: fmt.Sprintf("%v after %v", cause, time.Since(begin).Round(time.Millisecond)),
	}
	if s.answered != nil && s.answered != s.last {
		e.Message += "; last response: " + s.answered.Message
	}
	if s.last != nil {
		telling := cmp.Or(s.answered, s.last)
		e.Code, e.Reason, e.RetryAfter = telling.Code, telling.Reason, telling.RetryAfter
		e.Message += "; last attempt: " + s.last.Message
	}
	e.cause, e.transient = cause, errors.Is(cause, context.DeadlineExceeded)
	return &e
}

// onlyResult returns the result of a call for one job, with the error of the call or of the job.
func onlyResult[Result interface{ GetError() *statuspb.Status }](
	results []Result, err error,
) (none Result, _ error) {
	if err != nil {
		return none, err
	}
	if len(results) != 1 {
		return none, wrongCount(len(results), 1)
	}
	return results[0], ErrorOf(results[0].GetError())
}

func wrongCount(got, want int) *Error {
	message := fmt.Sprintf("the server sent %d results for %d items", got, want)
	return &Error{Code: codes.Internal, Message: message, OutcomeUnknown: true}
}
