// Package inspect searches a value for parts that encoding/json cannot carry.
package inspect

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"google.golang.org/protobuf/proto"
)

// depthMax is also the depth at which encoding/json stops decoding.
const depthMax = 10_000

// ErrLoss is in each error of [Loss].
var ErrLoss = errors.New("its contents would be lost")

// Loss returns an error if encoding/json would silently leave out contents of value. The unexported
// fields of a struct that also has exported ones do not count. The value must have passed
// json.Marshal, which rejects cycles.
//
// A field or map entry that holds only unexported contents is no error, because a worker may need
// only the other ones. dropped describes the first of them, or is empty.
func Loss(value any) (dropped string, _ error) {
	s := search{check: lossIn}
	s.visit(reflect.ValueOf(value), 0)
	return s.dropped, s.found
}

// Unfinished returns an error if value holds a channel or an iterator.
func Unfinished(value any) error {
	s := search{check: unfinishedIn, mayHaveCycles: true}
	s.visit(reflect.ValueOf(value), 0)
	return s.found
}

func unfinishedIn(v reflect.Value, _ *shape) error {
	isIterator := v.Kind() == reflect.Func && (v.Type().CanSeq() || v.Type().CanSeq2())
	if (isIterator || v.Kind() == reflect.Chan) && !v.IsNil() {
		return fmt.Errorf("holds a %v, whose work may not have ended", v.Type())
	}
	return nil
}

// opaqueError is about a type that has no JSON form at all.
type opaqueError struct{ kind reflect.Type }

func (e opaqueError) Unwrap() error { return ErrLoss }
func (e opaqueError) Error() string {
	return fmt.Sprintf("%v has no exported fields, so %v", e.kind, ErrLoss)
}

func lossIn(v reflect.Value, s *shape) error {
	if s.usesMethod(v) {
		return lossOfFields(v, s.bypassed, "is skipped by the Marshal method of an embedded type")
	}
	if s.hidesFields && hasContents(v) {
		var err error = opaqueError{v.Type()}
		if s.pointerMarshals {
			err = fmt.Errorf("%w; use a pointer to it, which has a Marshal method", err)
		}
		return err
	}
	return lossOfFields(v, s.clashing, "shares its JSON name or its Marshal method with another")
}

func lossOfFields(v reflect.Value, indexes [][]int, problem string) error {
	for _, index := range indexes {
		if field, err := v.FieldByIndexErr(index); err == nil && hasContents(field) {
			name := v.Type().FieldByIndex(index).Name
			return fmt.Errorf("the field %s of %v %s, so %w", name, v.Type(), problem, ErrLoss)
		}
	}
	return nil
}

// hasContents does not count the state of a lock, or the caches of an empty protobuf message.
func hasContents(v reflect.Value) bool {
	if v.IsZero() || v.Type() == reflect.TypeFor[sync.Mutex]() ||
		v.Type() == reflect.TypeFor[sync.RWMutex]() {
		return false
	}
	if v.CanAddr() && v.CanInterface() {
		if message, ok := v.Addr().Interface().(proto.Message); ok {
			return proto.Size(message) > 0
		}
	}
	return true
}

// search visits the values that encoding/json would visit.
type search struct {
	check         func(reflect.Value, *shape) error
	mayHaveCycles bool // If so, it visits each pointer, map and slice once.
	seen          map[reference]bool
	found         error
	dropped       string
}

type reference struct {
	kind    reflect.Type
	address uintptr
	length  int
}

// forgive lets the search go on if it has found a bare opaqueError in a field or a map entry.
func (s *search) forgive(name any, owner reflect.Type) {
	opaque, ok := s.found.(opaqueError)
	if !ok {
		return
	}
	if s.found = nil; s.dropped == "" {
		s.dropped = fmt.Sprintf("%.80s of %v, which holds a %v", fmt.Sprint(name), owner, opaque.kind)
	}
}

func (s *search) visit(v reflect.Value, depth int) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if s.found != nil || isScalar(v.Kind()) || depth > depthMax {
		return
	}
	shape := shapeOf(v.Type())
	if shape.plain {
		return
	}
	if s.found = s.check(v, shape); s.found != nil || shape.usesMethod(v) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, index := range shape.written {
			if field, err := v.FieldByIndexErr(index); err == nil { // Else behind a nil pointer.
				if s.visit(field, depth+1); s.found != nil {
					s.forgive(v.Type().FieldByIndex(index).Name, v.Type())
				}
			}
		}
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		if s.isNew(v) {
			s.visitElements(v, depth+1)
		}
	}
}

func (s *search) visitElements(v reflect.Value, depth int) {
	switch v.Kind() {
	case reflect.Pointer:
		s.visit(v.Elem(), depth)
	case reflect.Map:
		if v.Type() == reflect.TypeFor[map[string]any]() && v.CanInterface() { // Copies no values.
			for key, value := range v.Interface().(map[string]any) {
				if s.visit(reflect.ValueOf(value), depth); s.found != nil {
					s.forgive(key, v.Type())
				}
			}
			return
		}
		for entry := v.MapRange(); entry.Next(); {
			if s.visit(entry.Value(), depth); s.found != nil {
				s.forgive(entry.Key(), v.Type())
			}
		}
	default:
		for i := range v.Len() {
			s.visit(v.Index(i), depth)
		}
	}
}

func (s *search) isNew(v reflect.Value) bool {
	if !s.mayHaveCycles || v.Kind() == reflect.Array {
		return true
	}
	key := reference{kind: v.Type(), address: v.Pointer()}
	if v.Kind() == reflect.Slice {
		key.length = v.Len()
	}
	if s.seen == nil {
		s.seen = map[reference]bool{}
	}
	isNew := !s.seen[key]
	s.seen[key] = true
	return isNew
}

// isScalar includes the kind of nil.
func isScalar(kind reflect.Kind) bool {
	return kind <= reflect.Complex128 || kind == reflect.String
}
