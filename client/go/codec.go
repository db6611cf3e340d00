package holdfast

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// A Codec turns data into the body of a job, and back. It must be safe for concurrent use.
type Codec interface {
	// Encode returns bytes that nothing changes afterwards.
	Encode(value any) ([]byte, error)
	// Decode fills the value that target points to.
	Decode(body []byte, target any) error
}

// JSON is the default codec. It leaves a []byte unchanged, and uses encoding/json for all else.
type JSON struct{}

// Encode implements [Codec]. It refuses a struct whose fields are all unexported.
func (JSON) Encode(value any) ([]byte, error) {
	if raw, ok := value.([]byte); ok {
		return bytes.Clone(raw), nil
	}
	body, err := json.Marshal(value)
	if string(body) == "{}" && hidesAllFields(value) {
		return nil, fmt.Errorf("%T has no exported fields, so its contents would be lost", value)
	}
	return body, err
}

// Decode implements [Codec]. The empty struct accepts any body.
func (JSON) Decode(body []byte, target any) error {
	switch target := target.(type) {
	case *[]byte:
		*target = body
		return nil
	case *struct{}:
		return nil
	}
	return json.Unmarshal(body, target)
}

func hidesAllFields(value any) bool {
	v := reflect.Indirect(reflect.ValueOf(value))
	if _, custom := value.(json.Marshaler); custom || v.Kind() != reflect.Struct {
		return false
	}
	fields := reflect.VisibleFields(v.Type())
	return len(fields) > 0 && !slices.ContainsFunc(fields, reflect.StructField.IsExported)
}
