package payload

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/linkedin/goavro/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"
)

// damaged returns a copy with one byte changed, added or removed.
func (d *dice) damaged(b []byte) []byte {
	b = bytes.Clone(b)
	at, other := d.IntN(len(b)+1), oneOf(d, 0, 1, 2, 3, 4, 0x7f, 0x80, 0xff, byte(d.Uint32()))
	if at == len(b) || d.IntN(3) == 0 {
		return slices.Insert(b, at, other)
	}
	return slices.Replace(b, at, at+1, []byte{other}[:d.IntN(2)]...)
}

// avroOracle returns the library's codec. It leaves times as numbers, because its own types cannot hold all of them.
func avroOracle(t *testing.T, text string) *avro.Schema {
	options := []avro.SchemaOpt{avro.CustomType{LogicalType: atype.UUID, AvroType: atype.String}}
	for logical := range avroClocks {
		options = append(options, avro.CustomType{LogicalType: logical})
	}
	tree, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	dropUnusable(tree)
	oracle, err := avro.Parse(jsonText(t, tree), options...)
	if err != nil {
		t.Fatal(err)
	}
	return oracle
}

func TestDamagedAvroIsReadAsTheLibraryReadsIt(t *testing.T) {
	eachSchema(t, func(t *testing.T, d *dice) {
		sample := d.avroType(3, true)
		text := jsonText(t, sample.full)
		s, oracle := mustParse(t, Avro, text).parsed.(*avroSchema), avroOracle(t, text)
		writer, err := goavro.NewCodec(jsonText(t, sample.plain))
		if err != nil {
			t.Fatal(err)
		}
		read := func(body []byte) (tree any, ok bool) {
			rest, err := oracle.Decode(body, &tree, avro.TaggedUnions())
			return tree, err == nil && len(rest) == 0
		}
		for i := 0; i < 20 && !t.Failed(); i++ {
			body, err := writer.BinaryFromNative(nil, sample.value())
			if err != nil {
				t.Fatal(err)
			}
			for range i % 3 {
				body = d.damaged(body)
			}
			got := s.decode(body, false)
			checkDecoded(t, got)
			tree, isValid := read(body)
			if got.Err == errManyItems || got.Err != nil && strings.Contains(got.Err.Error(), "UTF-8") {
				continue
			}
			if isValid != (got.Err == nil) {
				t.Errorf("%q of %s: got %s, %v; the library takes it: %t", body, text, got.JSON, got.Err, isValid)
			}
			if !isValid || i%3 > 0 && strings.Contains(text, `"decimal"`) { // A damaged decimal may exceed its precision, and cannot be sent.
				continue
			}
			again, err := s.encode(nil, got.JSON, false)
			treeAgain, _ := read(again)
			if err != nil || fmt.Sprint(treeAgain) != fmt.Sprint(tree) {
				t.Errorf("%v of %s is printed as %s, and sent as %v: %v", tree, text, got.JSON, treeAgain, err)
			}
		}
	})
}

func TestDecimalsAreThoseOfTheLibrary(t *testing.T) {
	eachSchema(t, func(t *testing.T, d *dice) {
		scale := d.IntN(25)
		text := fmt.Sprintf(`{"type":%s,"logicalType":"decimal","precision":40,"scale":%d}`, oneOf(d, `"bytes"`, `"fixed","name":"F","size":17`), scale)
		s, oracle := mustParse(t, Avro, text).parsed.(*avroSchema), avroOracle(t, text)
		n := new(big.Int).Lsh(big.NewInt(oneOf(d, 0, 1, 10, 1e18, d.Int64N(1<<60))), oneOf[uint](d, 0, 7, 63, 64, d.UintN(70)))
		n.Mul(n.Add(n, big.NewInt(d.Int64N(3)-1)), big.NewInt(oneOf[int64](d, 1, -1)))
		number := new(big.Rat).SetFrac(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil))
		want, err := oracle.Encode(number)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.encode(nil, []byte(oneOf(d, number.FloatString(scale), fmt.Sprintf("%de-%d", n, scale))), false)
		printed := s.decode(want, false).JSON
		if err != nil || !bytes.Equal(got, want) || string(printed) != `"`+number.FloatString(scale)+`"` {
			t.Errorf("%v of %s is sent as %x and printed as %s, want %x: %v", number, text, got, printed, want, err)
		}
	})
}

func TestEqualAvroMapsHaveEqualBytes(t *testing.T) {
	s := mustParse(t, Avro, `{"type":"map","values":"int"}`).parsed.(*avroSchema)
	for _, text := range []string{`{"a":1,"b":2}`, `{"b":2,"a":1}`, `{"b":"replaced","a":1,"\u0062":2}`} {
		got, err := s.encode(nil, []byte(text), false)
		if string(got) != "\x04\x02a\x02\x02b\x04\x00" {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
}
