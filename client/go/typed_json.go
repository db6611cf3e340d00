package holdfast

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// TypedJSON is a codec for queues that are shared with TypedJson in Python or Node.js.
//
// It decodes a datetime into a time.Time, bytes into a []byte, a bigint into any number, and a
// date, decimal or UUID as text. It encodes large integers as bigints, and times and bytes as
// plain text, as encoding/json does.
type TypedJSON struct{}

const safeIntegerMax = 1<<53 - 1

// Encode implements [Codec].
func (codec TypedJSON) Encode(value any) ([]byte, error) { return encodeOffline(codec, value) }

func encodeTypedJSON(value any) (body []byte, dropped string, err error) {
	if raw, ok := value.([]byte); ok {
		body, err = json.Marshal(tagged("bytes", base64.StdEncoding.EncodeToString(raw)))
	} else if body, dropped, err = encodeJSON(value); err == nil {
		body, err = rewriteJSON(body, addTags)
	}
	return body, dropped, err
}

// Decode implements [Codec]. An unknown $type is an error.
func (TypedJSON) Decode(body []byte, target any) error {
	plain, err := rewriteJSON(body, removeTags)
	if err != nil {
		return err
	}
	return json.Unmarshal(plain, target)
}

func rewriteJSON(text []byte, rewrite func(any) (any, error)) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errors.New("the body continues after its JSON value")
	}
	tree, err := rewrite(tree)
	if err != nil {
		return nil, err
	}
	return json.Marshal(tree)
}

func rewriteChildren(tree any, rewrite func(any) (any, error)) (_ any, err error) {
	switch tree := tree.(type) {
	case []any:
		for i, child := range tree {
			if tree[i], err = rewrite(child); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		for key, child := range tree {
			if tree[key], err = rewrite(child); err != nil {
				return nil, err
			}
		}
	}
	return tree, nil
}

func tagged(kind string, value any) any { return map[string]any{"$type": kind, "value": value} }

func addTags(tree any) (any, error) {
	if number, ok := tree.(json.Number); ok && !strings.ContainsAny(string(number), ".eE") {
		if n, err := number.Int64(); err != nil || n > safeIntegerMax || n < -safeIntegerMax {
			return tagged("bigint", string(number)), nil
		}
	}
	tree, err := rewriteChildren(tree, addTags)
	object, _ := tree.(map[string]any)
	if _, clashes := object["$type"]; clashes {
		return tagged("object", tree), nil
	}
	return tree, err
}

func removeTags(tree any) (any, error) {
	object, _ := tree.(map[string]any)
	kind, isTagged := object["$type"]
	if !isTagged {
		return rewriteChildren(tree, removeTags)
	}
	switch value := object["value"].(type) {
	case map[string]any:
		if kind == "object" {
			return rewriteChildren(value, removeTags)
		}
	case string:
		switch kind {
		case "datetime", "date", "decimal", "uuid", "bytes":
			return value, nil
		case "bigint":
			if value != "" { // The encoder checks all other numbers.
				return json.Number(value), nil
			}
		}
	}
	return nil, fmt.Errorf("the $type %.80q is unknown or has an invalid value", fmt.Sprint(kind))
}
