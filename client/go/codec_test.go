package holdfast

import (
	"bytes"
	"cmp"
	"container/list"
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	pb "holdfast.example/holdfast/api/holdfastv1"
)

var (
	seed   = flag.Uint64("seed", 1, "the seed of the random values")
	values = flag.Int("values", 5000, "how many random values each codec gets")
)

type (
	label      string
	blob       []byte
	secret     struct{ pin int }
	amount     struct{ big.Int }
	visible    struct{ Name string }
	embedsBoth struct {
		visible
		secret
	}
)

// sample is a value, and what it must come back as. A codec may reject it only by naming one of
// the types in odd.
type sample struct {
	sent, want reflect.Value
	odd        []string
}

func same(value any, odd ...string) sample {
	return sample{reflect.ValueOf(value), reflect.ValueOf(value), odd}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func randomLeaf(r *rand.Rand) sample {
	if r.IntN(8) == 0 {
		queued := list.New()
		queued.PushBack(1)
		return pick(r,
			same(secret{1}, "holdfast.secret"), same(errors.New("x"), "errors.errorString"),
			same(*big.NewInt(5), "big.Int"), same(amount{*big.NewInt(5)}, "holdfast.amount"),
			same(bytes.NewBufferString("x"), "bytes.Buffer"), same(queued, "list.List"),
			same(url.URL{Host: "h", User: url.User("anna")}, "url.Userinfo"),
			same(struct{ Err error }{errors.New("x")}, "errors.errorString"),
			same([]any{1, secret{1}}, "holdfast.secret"), same(map[bool]int{true: 1}, "map[bool]int"),
			same(dated{time.Unix(1, 0), "a"}, "holdfast.dated"),
			same(twoIDs{order{1}, user{2}}, "holdfast.twoIDs"),
			same(math.NaN(), "float64"), same(float32(math.Inf(1)), "float32"), same(1i, "complex128"),
			same(make(chan int), "chan int"), same(slices.Values([]int{1}), "iter.Seq[int]"))
	}
	text := pick(r, "", "null", `"a"`, "{}", "17", "$type", "\x00é\u2028<😀") + pick(r, "", "z")
	if r.IntN(30) == 0 { // The conversions that the comment of JSON describes.
		return pick(r,
			sample{sent: reflect.ValueOf([]string{"a\xff"}), want: reflect.ValueOf([]string{"a\ufffd"})},
			sample{sent: reflect.ValueOf([]any{1<<53 + 1}), want: reflect.ValueOf([]any{0x1p53})},
			sample{
				sent: reflect.ValueOf(embedsBoth{visible{text}, secret{1}}),
				want: reflect.ValueOf(embedsBoth{visible: visible{text}}),
			})
	}
	return same(pick[any](r,
		true, int8(r.Int()), int64(r.Uint64()), r.Uint64(), r.Float32(), math.MaxFloat64,
		math.Ldexp(r.NormFloat64(), r.IntN(200)-100), text, label(text), []byte(text+"\xff"),
		blob(text+"\xff"), [2]byte{1, 2}, time.Unix(r.Int64N(1<<33), r.Int64N(1e9)).UTC(),
		time.Duration(r.Int64()), new(big.Int).Lsh(big.NewInt(1+r.Int64N(9)), r.UintN(200)),
		netip.MustParseAddr("::1"), net.ParseIP("127.0.0.1"), json.Number("12345678901234567890"),
		json.RawMessage(`{"a":[{}]}`), sql.NullString{String: text, Valid: true}, struct{}{},
		map[string]struct{}{text: {}}, map[string]any{"$type": text, "value": nil}, []secret{{}},
		struct{ Limit *int }{}))
}

func randomSample(r *rand.Rand, depth int) sample {
	if depth == 0 || r.IntN(4) == 0 {
		return randomLeaf(r)
	}
	a, b, kind := randomSample(r, depth-1), randomSample(r, depth-1), r.IntN(5)
	key := reflect.ValueOf(pick[any](r, "$type", label("k"), -1, netip.MustParseAddr("::1")))
	wrap := func(a, b reflect.Value) (outer reflect.Value) {
		switch kind {
		case 0:
			outer = reflect.New(a.Type())
			outer.Elem().Set(a)
		case 1:
			outer = reflect.Append(reflect.Zero(reflect.SliceOf(a.Type())), a, a)
		case 2:
			outer = reflect.New(reflect.ArrayOf(1, a.Type())).Elem()
			outer.Index(0).Set(a)
		case 3:
			outer = reflect.MakeMap(reflect.MapOf(key.Type(), a.Type()))
			outer.SetMapIndex(key, a)
		default:
			fields := []reflect.StructField{{Name: "A", Type: a.Type()}, {Name: "B", Type: b.Type()}}
			outer = reflect.New(reflect.StructOf(fields)).Elem()
			outer.Field(0).Set(a)
			outer.Field(1).Set(b)
		}
		return outer
	}
	if kind == 4 {
		a.odd = slices.Concat(a.odd, b.odd)
	}
	return sample{wrap(a.sent, b.sent), wrap(a.want, b.want), a.odd}
}

// roundTrip returns only errors and warnings of encoding. Any other value must be readable.
func roundTrip(t *testing.T, codec Codec, isResult bool, value, target any) error {
	const lost = pb.ResultFormat_RESULT_FORMAT_LOST
	var err error
	if isResult {
		result, dropped := encodeResult(codec, value)
		if dropped != "" {
			return errors.New(dropped)
		}
		if err = decodeResult(codec, result, target); result.Format == lost {
			return err
		}
	} else if body, dropped, rejection := encode(codec, value); rejection != nil || dropped != "" {
		return cmp.Or(rejection, errors.New(dropped))
	} else {
		err = codec.Decode(body, target)
	}
	if err != nil {
		t.Fatalf("%#v was stored, but cannot be read: %v", value, err)
	}
	return nil
}

func TestRandomValuesComeBackOrAreRejectedByType(t *testing.T) {
	r, rejected := rand.New(rand.NewPCG(*seed, 0)), 0
	t.Logf("-seed %d", *seed)
	for range *values {
		s := randomSample(r, 4)
		for i, codec := range []Codec{JSON{}, JSON{}, TypedJSON{}, TypedJSON{}} {
			got := reflect.New(s.sent.Type())
			err := roundTrip(t, codec, i%2 == 1, s.sent.Interface(), got.Interface())
			isNamed := func(kind string) bool { return strings.Contains(fmt.Sprint(err), kind) }
			if err == nil && !reflect.DeepEqual(got.Elem().Interface(), s.want.Interface()) ||
				err != nil && !slices.ContainsFunc(s.odd, isNamed) {
				t.Fatalf("%T turned %#v into %#v, with the error %v", codec, s.sent, got.Elem(), err)
			}
			if err != nil {
				rejected++
			}
		}
	}
	t.Logf("%d values, %d round trips, %d rejections", *values, 4**values, rejected)
}

func TestHiddenStateThatIsNoContentIsAccepted(t *testing.T) {
	type guarded struct {
		Mu    sync.Mutex
		Empty *emptypb.Empty
		Left  secret `json:"-"`
	}
	value := &guarded{Empty: &emptypb.Empty{}, Left: secret{1}}
	value.Mu.Lock()
	defer value.Mu.Unlock()
	proto.Size(value.Empty) // Fills in its unexported fields.
	if body, dropped, err := encodeJSON(value); string(body)+dropped != `{"Mu":{},"Empty":{}}` {
		t.Errorf("got %s, %q, %v", body, dropped, err)
	}
}

func TestTypedJSONReadsNilBytesAsEmpty(t *testing.T) {
	got := []byte("old")
	if err := roundTrip(t, TypedJSON{}, false, []byte(nil), &got); err != nil || len(got) > 0 {
		t.Errorf("got %q, %v", got, err)
	}
}
