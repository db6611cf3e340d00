package holdfast

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/api/managev1"
	"holdfast.example/holdfast/internal/warnings"
)

// A warning is one that the library has found itself. Nil means none.
type warning struct {
	kind    warnings.Kind
	message string
}

// newWarning takes whole sentences, which precede the table's text.
func newWarning(kind warnings.Kind, format string, args ...any) *warning {
	return &warning{kind, fmt.Sprintf(format, args...) + " " + kind.Text}
}

// missingUnit cannot be an error, because time.Until gives such durations too.
func missingUnit(name string, d time.Duration) *warning {
	if d <= 0 || d >= time.Millisecond {
		return nil
	}
	return newWarning(warnings.TinyDuration,
		"%s is %v, which is not %d * time.Second.", name, d, int64(d))
}

// droppedField takes the field that [encode] has returned.
func droppedField(field string) *warning {
	if field == "" {
		return nil
	}
	return newWarning(warnings.FieldNotEncoded,
		"JSON writes {} for the field %s. The tag `json:\"-\"` excludes a field.", field)
}

// warn only logs, whatever the mode is.
func (s *settings) warn(queue string, found *warning) {
	if found != nil {
		s.logWarning(found.kind.Code, queue, found.message)
	}
}

// warnOrReject is for a call that has not changed anything yet.
func (s *settings) warnOrReject(ctx context.Context, queue string, found *warning) error {
	if found == nil {
		return nil
	}
	policy, err := s.currentPolicy()
	if err != nil {
		return err
	}
	code, message, isGuarded := found.kind.Code, found.message, policy.Guards(found.kind)
	if isGuarded {
		message += " To go ahead anyway, give " + code + " to holdfast.WithAccept."
	}
	if (isGuarded || policy.Rejects(found.kind)) && !warnings.IsTolerant(ctx) {
		return &Error{
			Code: codes.FailedPrecondition, Reason: warningRejected, Warning: code,
			Message: warnings.Format(code, queue, message),
		}
	}
	s.warn(queue, found)
	return nil
}

func (s *settings) logWarning(code, queue, message string) {
	if policy, _ := s.currentPolicy(); policy.Silences(code) {
		return
	}
	if line := s.warned.Line(code, queue, message); line != "" {
		s.log().Warn("holdfast: " + line)
	}
}

// withPolicy adds the headers with the codes that the server should reject or let pass.
func (s *settings) withPolicy(ctx context.Context) context.Context {
	if headers := s.policy.Headers(); len(headers) > 0 && !warnings.IsTolerant(ctx) {
		for name, codes := range headers {
			ctx = metadata.AppendToOutgoingContext(ctx, name, codes)
		}
	}
	return ctx
}

// takeWarnings logs the warnings of a response. It removes them from values that users compare or
// send back.
func (s *settings) takeWarnings(ctx context.Context, response any) {
	if r, ok := response.(interface{ GetWarnings() []*pb.CallWarning }); ok {
		for _, w := range r.GetWarnings() {
			if !warnings.IsExpected(ctx, w.Code) {
				s.logWarning(w.Code, w.Queue, w.Message)
			}
		}
	}
	switch r := response.(type) {
	case *pb.EnqueueStreamResponse:
		for _, acknowledgement := range r.Acknowledgements {
			s.takeWarnings(ctx, acknowledgement)
		}
	case *pb.Queue:
		r.Warnings = nil
	case *pb.QueueDefaults:
		r.Warnings = nil
	case *pb.JobGroup:
		r.Warnings = nil
	case *managev1.Task:
		r.Warnings = nil
	}
}

// warningStream logs the warnings on a stream that the user has opened.
type warningStream struct {
	grpc.ClientStream
	settings *settings
}

func (s warningStream) RecvMsg(response any) error {
	err := s.ClientStream.RecvMsg(response)
	if err == nil {
		s.settings.takeWarnings(s.Context(), response)
	}
	return err
}
