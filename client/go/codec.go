package holdfast

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"holdfast.example/holdfast/internal/inspect"
)

// A Codec turns data into the body of a job, and back. It must be safe for concurrent use.
type Codec interface {
	// Encode returns bytes that nothing changes afterwards.
	Encode(value any) ([]byte, error)
	// Decode fills the value that target points to.
	Decode(body []byte, target any) error
}

// JSON is the default codec. It leaves a []byte unchanged, and uses encoding/json for all else.
//
// Beware that encoding/json replaces invalid UTF-8 in a string, and rounds integers above 2^53 when
// it decodes into any. Use []byte and int64 fields for those.
type JSON struct{}

// Encode implements [Codec]. It rejects a value from which encoding/json would silently drop
// contents: a struct whose fields are all unexported, fields with the same JSON name, and fields
// beside an embedded type that has a Marshal method, such as time.Time.
//
// So it rejects most errors, a big.Int in place of a *big.Int, and struct{ time.Time; Name string
// }. To keep the fields beside an embedded one, give that one a name.
//
// A field or map entry with only unexported contents, such as a logger or an error, is written as
// {}, with the warning field_not_encoded.
func (codec JSON) Encode(value any) ([]byte, error) { return encodeOffline(codec, value) }

// encodeOffline serves direct calls, such as those of a codec that wraps one of this package.
func encodeOffline(codec Codec, value any) ([]byte, error) {
	body, dropped, err := encode(codec, value)
	offline.warn("", droppedField(dropped))
	return body, err
}

// encode also names the first field whose contents are dropped, if there is one. It compares types,
// because a user's codec that embeds JSON would inherit a method.
func encode(codec Codec, value any) (body []byte, dropped string, err error) {
	switch codec.(type) {
	case JSON, *JSON:
		return encodeJSON(value)
	case TypedJSON, *TypedJSON:
		return encodeTypedJSON(value)
	}
	body, err = codec.Encode(value)
	return body, "", err
}

func encodeJSON(value any) (body []byte, dropped string, err error) {
	if raw, ok := value.([]byte); ok {
		return bytes.Clone(raw), "", nil
	}
	body, err = json.Marshal(value)
	if wrong, ok := errors.AsType[*json.UnsupportedValueError](err); ok && wrong.Value.IsValid() {
		return nil, "", fmt.Errorf("%w (type %v)", err, wrong.Value.Type())
	}
	if err == nil {
		dropped, err = inspect.Loss(value)
	}
	if err != nil {
		return nil, "", err
	}
	return body, dropped, nil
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
