package holdfast

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"sync/atomic"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

const (
	storedErrorsMax   = 8 // Of one error's tree.
	errorTextBytesMax = 2000
	fieldBytesMax     = 256
	wholeValue        = "value" // The only field of an error that is a scalar itself.
)

var privateField = regexp.MustCompile(
	`(?i)request|response|header|cookie|auth|token|secret|password`)

// A status is kept even in a field such as Response or ResponseStatus.
var statusField = regexp.MustCompile(`(?i)^(http)?(response)?status(code)?$|^responsecode$`)

// Other errors match these through an Is method, which a replay cannot call.
var commonErrors = []error{
	context.DeadlineExceeded, fs.ErrNotExist, fs.ErrExist, fs.ErrPermission,
	ErrNotFound, ErrInvalid, ErrDenied, ErrUnavailable,
}

// StepFailed stands for the error that a [Step] has returned in an earlier run.
//
// [errors.Is] matches the errors that the original wrapped, by type and text. [errors.As] matches
// concrete types, and fills in their exported numbers, booleans and short strings. Fields with
// names like Token or Header are not stored. A nested struct, such as an *http.Response, keeps only
// its Status and StatusCode. == and type switches cannot match.
//
// Storing or replaying an error that lacks fields gives the warning replay_may_differ. If the
// handler then goes on to another step than before, the job is buried. To use more of an error,
// handle it inside the step, and return a value that describes it.
type StepFailed struct {
	Step string
	Type string // Of the original, as %T prints it.

	record     errorRecord
	recognized atomic.Bool // The handler has found an error in it that is complete.
	partial    atomic.Bool // The handler has got an error from it that lacks fields.
}

// errorRecord is the result of an ERROR row.
type errorRecord struct {
	storedError
	Wrapped []storedError `json:"wrapped,omitempty"`
	Verdict Outcome       `json:"verdict,omitempty"`
	Next    string        `json:"next"`
	Joined  bool          `json:"joined,omitempty"` // Another goroutine went on to Next.
	At      int           `json:"at"`
}

type storedError struct {
	Type    string  `json:"type"`
	Message string  `json:"message"`
	Fields  scalars `json:"fields"`
	Partial bool    `json:"partial,omitempty"` // It had further fields.

	// Those of them that a handler could read, each with what is kept of it. 0.4.0 wrote none.
	Missing map[string]scalars `json:"missing,omitempty"`
}

// scalars has fields by their names.
type scalars map[string]json.RawMessage

// keep returns false if the field cannot be stored.
func (s scalars) keep(name string, field reflect.Value) bool {
	isScalar := field.Kind() <= reflect.Float64 || field.Kind() == reflect.String
	isPrivate := privateField.MatchString(name) && !statusField.MatchString(name)
	var value []byte
	if isScalar && field.CanInterface() && !isPrivate {
		_ = catch(func() (err error) { value, err = json.Marshal(field.Interface()); return err })
	}
	if value == nil || len(value) > fieldBytesMax || len(s) == errorFieldsMax {
		return false
	}
	s[name] = value
	return true
}

// fill sets the fields of a struct, which it allocates for a pointer.
func (s scalars) fill(target reflect.Value) {
	if target.Kind() == reflect.Pointer && target.CanSet() {
		target.Set(reflect.New(target.Type().Elem()))
	}
	for name, field := range fieldsOf(reflect.Indirect(target)) {
		if value, isStored := s[name]; isStored && field.CanSet() {
			_ = json.Unmarshal(value, field.Addr().Interface()) // The error is partial in any case.
		}
	}
}

// Error returns the text of the original.
func (e *StepFailed) Error() string { return e.record.Message }

func (e *StepFailed) all() []storedError {
	return append([]storedError{e.record.storedError}, e.record.Wrapped...)
}

// Is serves [errors.Is].
func (e *StepFailed) Is(target error) bool {
	kind, text := fmt.Sprintf("%T", target), cut(fmt.Sprint(target), errorTextBytesMax)
	found := slices.ContainsFunc(e.all(), func(one storedError) bool {
		return one.Type == kind && one.Message == text
	})
	if found {
		e.recognized.Store(true)
	}
	return found
}

// As serves [errors.As].
func (e *StepFailed) As(target any) bool {
	if verdict, isVerdict := target.(*Verdict); isVerdict {
		found := e.record.Verdict == Buried || e.record.Verdict == Failed
		if found {
			*verdict = Verdict{outcome: e.record.Verdict, cause: e}
		}
		return found
	}
	slot, all := reflect.ValueOf(target).Elem(), e.all()
	i := slices.IndexFunc(all, func(one storedError) bool { return one.Type == slot.Type().String() })
	if i < 0 || slot.Kind() == reflect.Interface {
		return false
	}
	if slot.SetZero(); slot.Kind() == reflect.Pointer {
		slot.Set(reflect.New(slot.Type().Elem()))
	}
	complete := !all[i].Partial
	for name, field := range fieldsOf(reflect.Indirect(slot)) {
		if value, isStored := all[i].Fields[name]; isStored && field.CanSet() {
			complete = json.Unmarshal(value, field.Addr().Interface()) == nil && complete
		} else if kept := all[i].Missing[name]; len(kept) > 0 {
			kept.fill(field)
		} else if rest := all[i+1:]; isErrorField(field) && len(rest) > 0 {
			field.Set(reflect.ValueOf(&StepFailed{
				Step: e.Step, Type: rest[0].Type,
				record: errorRecord{storedError: rest[0], Wrapped: rest[1:]},
			}))
		}
	}
	if complete {
		e.recognized.Store(true)
	} else {
		e.partial.Store(true)
	}
	return true
}

func isErrorField(field reflect.Value) bool {
	return field.CanSet() && field.Type() == reflect.TypeFor[error]()
}

func fieldsOf(value reflect.Value) map[string]reflect.Value {
	fields := map[string]reflect.Value{}
	if value.Kind() == reflect.Struct {
		for i := range value.NumField() {
			fields[value.Type().Field(i).Name] = value.Field(i)
		}
	} else if value.IsValid() {
		fields[wholeValue] = value
	}
	return fields
}

// errorTree returns err and up to most of the errors that it wraps, in the order of errors.Is.
func errorTree(err error, most int) (all []error) {
	_ = catch(func() error {
		for open := []error{err}; len(open) > 0 && len(all) <= most; {
			last := open[len(open)-1]
			all = append(all, last)
			_, wrapped := splitError(last)
			if verdict, isVerdict := last.(Verdict); isVerdict && verdict.cause != nil {
				wrapped = []error{verdict.cause}
			}
			slices.Reverse(wrapped)
			open = append(open[:len(open)-1], wrapped...)
		}
		return nil
	})
	return all
}

func describeError(err error) storedError {
	stored := storedError{
		Type: fmt.Sprintf("%T", err), Message: cut(fmt.Sprint(err), errorTextBytesMax),
		Fields: scalars{}, Missing: map[string]scalars{},
	}
	for name, field := range fieldsOf(reflect.Indirect(reflect.ValueOf(err))) {
		if stored.Fields.keep(name, field) || field.IsZero() {
			continue
		}
		if stored.Partial = true; isReadable(err, name, field) && len(stored.Missing) < errorFieldsMax {
			stored.Missing[name] = statusIn(field)
		}
	}
	return stored
}

func statusIn(nested reflect.Value) scalars {
	kept := scalars{}
	for name, field := range fieldsOf(reflect.Indirect(nested)) {
		if statusField.MatchString(name) {
			kept.keep(name, field)
		}
	}
	return kept
}

// isReadable reports whether a field tells a handler more than the error's text and tree do. Those
// of errors.New and fmt.Errorf do not.
func isReadable(err error, name string, field reflect.Value) bool {
	unwraps := implements[interface{ Unwrap() error }](err)
	if implements[Verdict](err) || unwraps && field.Type() == reflect.TypeFor[error]() {
		return false
	} else if field.CanInterface() {
		return true
	}
	declared, _ := reflect.Indirect(reflect.ValueOf(err)).Type().FieldByName(name)
	// Any method beyond the usual ones may return an unexported field.
	getters := reflect.TypeOf(err).NumMethod()
	for _, isUsual := range []bool{
		implements[error](err), implements[fmt.Formatter](err), implements[fmt.Stringer](err),
		unwraps, implements[interface{ Unwrap() []error }](err),
		implements[interface{ Is(error) bool }](err), implements[interface{ As(any) bool }](err),
	} {
		if isUsual {
			getters--
		}
	}
	return getters > 0 || declared.Anonymous && field.Kind() != reflect.Interface
}

func implements[Methods any](err error) bool {
	_, found := err.(Methods)
	return found
}

// describeStepError runs the user's methods, so the caller must not hold the workflow's lock.
func describeStepError(step string, err error) *StepFailed {
	record := errorRecord{storedError: describeError(err)}
	for _, inner := range errorTree(err, storedErrorsMax)[1:] {
		record.Wrapped = append(record.Wrapped, describeError(inner))
	}
	for _, common := range commonErrors {
		if matches(err, common) && !wraps(err, common) {
			record.Wrapped = append(record.Wrapped, describeError(common))
		}
	}
	if verdict := verdictOf(err); verdict.isExplicit() {
		record.Verdict = verdict.outcome
	}
	return &StepFailed{Step: step, Type: record.Type, record: record}
}

func (e *StepFailed) report() *pb.FailureReport {
	return &pb.FailureReport{
		Type:    cut(e.Type, limits.FailureNameBytesMax),
		Message: cut(e.Error(), limits.FailureMessageBytesMax),
	}
}

func (e *StepFailed) row() *pb.Step {
	value, _ := json.Marshal(e.record) // It has only text, numbers and valid JSON.
	return &pb.Step{
		Kind: pb.StepKind_STEP_KIND_ERROR, Name: e.Step, Failure: e.report(),
		Result: &pb.WorkResult{Format: pb.ResultFormat_RESULT_FORMAT_JSON, Value: value},
	}
}

func stepFailedIn(row *pb.Step) *StepFailed {
	var record errorRecord
	record.Type, record.Message = row.Failure.GetType(), row.Failure.GetMessage()
	_ = json.Unmarshal(row.Result.GetValue(), &record) // Another language's row may fit only in part.
	return &StepFailed{Step: row.Name, Type: record.Type, record: record}
}
