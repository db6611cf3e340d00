package holdfast

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"

	pb "holdfast.example/holdfast/api/holdfastv1"
	"holdfast.example/holdfast/internal/limits"
)

var noResult = &pb.WorkResult{Format: pb.ResultFormat_RESULT_FORMAT_NONE}

// writesJSON reports whether text and bytes may bypass the codec. Any other codec may encrypt.
func writesJSON(codec Codec) bool {
	switch codec.(type) {
	case JSON, *JSON, TypedJSON, *TypedJSON:
		return true
	}
	return false
}

// encodeResult turns a value that cannot be kept into a lost result that says why. dropped is as
// in [encode].
func encodeResult(codec Codec, value any) (_ *pb.WorkResult, dropped string) {
	if value == nil {
		return nil, ""
	}
	format := pb.ResultFormat_RESULT_FORMAT_BYTES
	if writesJSON(codec) {
		switch v := value.(type) {
		case string:
			format, codec, value = pb.ResultFormat_RESULT_FORMAT_TEXT, JSON{}, []byte(v)
			if !utf8.ValidString(v) { // Other languages could not read it as text.
				format = pb.ResultFormat_RESULT_FORMAT_BYTES
			}
		case []byte:
			codec = JSON{}
		default:
			format = pb.ResultFormat_RESULT_FORMAT_JSON
		}
	}
	var body []byte
	err := catch(func() (err error) { body, dropped, err = encode(codec, value); return err })
	if len(body) > limits.ResultBytesMax {
		err = fmt.Errorf("it has %d bytes, and the limit is 256 KiB", len(body))
	}
	if err != nil {
		format = pb.ResultFormat_RESULT_FORMAT_LOST
		body = []byte(cut("the result could not be encoded: "+fmt.Sprint(err), 300))
	}
	return &pb.WorkResult{Format: format, Value: body}, dropped
}

// resultOf encodes the result of a job. The queue may be empty.
func (c *Client) resultOf(queue string, value any) *pb.WorkResult {
	result, dropped := encodeResult(c.codec, value)
	c.warn(queue, droppedField(dropped))
	return result
}

func decodeResult(codec Codec, result *pb.WorkResult, target any) error {
	var plain any = result.GetValue()
	switch cmp.Or(result, noResult).Format {
	case pb.ResultFormat_RESULT_FORMAT_NONE:
		return nil
	case pb.ResultFormat_RESULT_FORMAT_LOST:
		return errors.New(string(result.Value))
	case pb.ResultFormat_RESULT_FORMAT_JSON:
		if !writesJSON(codec) {
			codec = JSON{}
		}
		return codec.Decode(result.Value, target)
	case pb.ResultFormat_RESULT_FORMAT_TEXT:
		plain = string(result.Value)
	default:
		if !writesJSON(codec) {
			return codec.Decode(result.Value, target)
		}
	}
	switch target := target.(type) {
	case *any:
		*target = plain
	case *string:
		*target = string(result.Value)
	default:
		return decodePlain(result, reflect.ValueOf(target).Elem())
	}
	return nil
}

// decodePlain reads text or bytes. A target that cannot hold them as they are gets them as JSON,
// which is what a command prints, or else as a JSON string, which suits types such as time.Time.
func decodePlain(result *pb.WorkResult, target reflect.Value) error {
	isUTF8 := utf8.Valid(result.Value)
	isString := result.Format == pb.ResultFormat_RESULT_FORMAT_TEXT || !isUTF8
	if kind := plainKind(target.Type()); kind == reflect.Slice || kind == reflect.String && isString {
		for ; target.Kind() == reflect.Pointer; target = target.Elem() {
			target.Set(reflect.New(target.Type().Elem()))
		}
		if kind == reflect.String {
			target.SetString(string(result.Value))
		} else {
			target.SetBytes(result.Value)
		}
		return nil
	}
	err := JSON{}.Decode(result.Value, target.Addr().Interface())
	if err == nil || !isUTF8 {
		return err
	}
	target.SetZero()
	quoted, _ := json.Marshal(string(result.Value)) // A string cannot fail.
	quotedErr := json.Unmarshal(quoted, target.Addr().Interface())
	if quotedErr != nil && json.Valid(result.Value) {
		return err
	}
	return quotedErr
}

// plainKind returns String or Slice for text or bytes without a decoder, also behind pointers. For
// other types it returns Invalid.
func plainKind(t reflect.Type) reflect.Kind {
	for t.Kind() == reflect.Pointer && t.Name() == "" { // A named pointer can point to itself.
		t = t.Elem()
	}
	decodes := t == reflect.TypeFor[json.Number]() ||
		reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	isBytes := t.Kind() == reflect.Slice && t.Elem() == reflect.TypeFor[byte]()
	if decodes || !isBytes && t.Kind() != reflect.String {
		return reflect.Invalid
	}
	return t.Kind()
}
