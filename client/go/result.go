package holdfast

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

const resultBytesMax = 256 << 10

var noResult = &pb.WorkResult{Format: pb.ResultFormat_RESULT_FORMAT_NONE}

// writesJSON reports whether text and bytes may bypass the codec. Any other codec may encrypt.
func writesJSON(codec Codec) bool {
	switch codec.(type) {
	case JSON, *JSON, TypedJSON, *TypedJSON:
		return true
	}
	return false
}

// encodeResult turns a value that cannot be kept into a lost result that says why.
func encodeResult(codec Codec, value any) *pb.WorkResult {
	if value == nil {
		return nil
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
	err := catch(func() (err error) { body, err = codec.Encode(value); return err })
	if len(body) > resultBytesMax {
		err = fmt.Errorf("it has %d bytes, and the limit is 256 KiB", len(body))
	}
	if err != nil {
		format = pb.ResultFormat_RESULT_FORMAT_LOST
		body = []byte(cut("the result could not be encoded: "+fmt.Sprint(err), 300))
	}
	return &pb.WorkResult{Format: format, Value: body}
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
		return JSON{}.Decode(result.Value, target)
	}
	return nil
}
