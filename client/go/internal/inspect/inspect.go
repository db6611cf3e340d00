// Package inspect searches a value for parts that encoding/json cannot carry.
package inspect

import (
	"encoding"
	"encoding/json"
	"reflect"
	"sync"

	"google.golang.org/protobuf/proto"
)

// depthMax is also the depth at which encoding/json stops decoding.
const depthMax = 10_000

// Hidden returns the type of a struct in value that would be written as {} although it has
// contents, or nil.
func Hidden(value any) reflect.Type {
	top := reflect.TypeOf(value)
	if top != nil && top.Kind() == reflect.Pointer {
		top = top.Elem()
	}
	return find(value, func(v reflect.Value, s *shape) bool {
		return s.hidesFields && (v.Type() == top || hasContents(v))
	})
}

// Unfinished returns the type of a channel or function in value, or nil.
func Unfinished(value any) reflect.Type {
	return find(value, func(v reflect.Value, _ *shape) bool {
		return (v.Kind() == reflect.Chan || v.Kind() == reflect.Func) && !v.IsNil()
	})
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

// search visits the values that encoding/json would visit, and each pointer, map and slice once.
type search struct {
	matches func(reflect.Value, *shape) bool
	seen    map[reference]bool
	found   reflect.Type
}

type reference struct {
	kind    reflect.Type
	address uintptr
	length  int
}

func find(value any, matches func(reflect.Value, *shape) bool) reflect.Type {
	s := search{matches: matches}
	s.visit(reflect.ValueOf(value), 0)
	return s.found
}

func (s *search) visit(v reflect.Value, depth int) {
	if s.found != nil || isScalar(v.Kind()) || depth > depthMax {
		return
	}
	shape := shapeOf(v.Type())
	if shape.marshals || shape.pointerMarshals && v.CanAddr() {
		return
	}
	if s.matches(v, shape) {
		s.found = v.Type()
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		s.visit(v.Elem(), depth)
	case reflect.Struct:
		for _, index := range shape.fields {
			if field, err := v.FieldByIndexErr(index); err == nil { // Else behind a nil pointer.
				s.visit(field, depth+1)
			}
		}
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		if !isScalar(v.Type().Elem().Kind()) && s.isNew(v) {
			s.visitElements(v, depth+1)
		}
	}
}

func (s *search) visitElements(v reflect.Value, depth int) {
	switch v.Kind() {
	case reflect.Pointer:
		s.visit(v.Elem(), depth)
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			s.visit(entry.Value(), depth)
		}
	default:
		for i := range v.Len() {
			s.visit(v.Index(i), depth)
		}
	}
}

func (s *search) isNew(v reflect.Value) bool {
	if v.Kind() == reflect.Array {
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

// shape is how encoding/json treats a type.
type shape struct {
	marshals, pointerMarshals bool
	fields                    [][]int // Those that it writes, also from embedded structs.
	hidesFields               bool    // The type is a struct with only unexported fields.
}

var shapes sync.Map // From reflect.Type to *shape.

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	s := &shape{marshals: marshals(t), pointerMarshals: marshals(reflect.PointerTo(t))}
	if t.Kind() == reflect.Struct {
		exported, unexported := s.addFields(t, nil, map[reflect.Type]bool{t: true})
		s.hidesFields = unexported > 0 && exported == 0
	}
	shapes.Store(t, s)
	return s
}

func marshals(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) ||
		t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// addFields counts a field with the tag "-" as exported, because its author has left it out.
func (s *shape) addFields(
	t reflect.Type, path []int, embedded map[reflect.Type]bool,
) (exported, unexported int) {
	for i := range t.NumField() {
		field, index := t.Field(i), append(path[:len(path):len(path)], i)
		inner, tag := field.Type, field.Tag.Get("json")
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		isEmbeddedStruct := field.Anonymous && inner.Kind() == reflect.Struct
		switch {
		case !field.IsExported() && !isEmbeddedStruct:
			unexported++
		case tag == "-":
			exported++
		case !isEmbeddedStruct || tag != "" && tag[0] != ',':
			exported++
			s.fields = append(s.fields, index)
		case !embedded[inner]:
			embedded[inner] = true
			shown, hidden := s.addFields(inner, index, embedded)
			exported, unexported = exported+shown, unexported+hidden
		}
	}
	return exported, unexported
}
