package payload

import (
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protoregistry"

	// These packages register the files of google/type that Confluent's registry has built in.
	_ "google.golang.org/genproto/googleapis/type/calendarperiod"
	_ "google.golang.org/genproto/googleapis/type/color"
	_ "google.golang.org/genproto/googleapis/type/date"
	_ "google.golang.org/genproto/googleapis/type/datetime"
	_ "google.golang.org/genproto/googleapis/type/dayofweek"
	_ "google.golang.org/genproto/googleapis/type/decimal"
	_ "google.golang.org/genproto/googleapis/type/expr"
	_ "google.golang.org/genproto/googleapis/type/fraction"
	_ "google.golang.org/genproto/googleapis/type/interval"
	_ "google.golang.org/genproto/googleapis/type/latlng"
	_ "google.golang.org/genproto/googleapis/type/money"
	_ "google.golang.org/genproto/googleapis/type/month"
	_ "google.golang.org/genproto/googleapis/type/phone_number"
	_ "google.golang.org/genproto/googleapis/type/postaladdress"
	_ "google.golang.org/genproto/googleapis/type/quaternion"
	_ "google.golang.org/genproto/googleapis/type/timeofday"
)

const confluentDecimal = "confluent/type/decimal.proto"

// confluentFiles declare what galgo needs of Confluent's files.
var confluentFiles = map[string]string{
	"confluent/meta.proto": `package confluent; import "google/protobuf/descriptor.proto";
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	confluentDecimal:                `package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"confluent/types/decimal.proto": `import public "confluent/type/decimal.proto";`,
	"confluent/type/variant.proto":  `package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }`,
}

var standardImports = protocompile.WithStandardImports(protocompile.CompositeResolver{})

// withBuiltIn adds the files that Confluent's serializers import without registering them. A schema can replace only
// those of google/type, because the JSON of the others relies on their fields.
func withBuiltIn(find protocompile.ResolverFunc) protocompile.ResolverFunc {
	return func(name string) (protocompile.SearchResult, error) {
		if standard, err := standardImports.FindFileByPath(name); err == nil {
			return standard, nil
		}
		if text, ok := confluentFiles[name]; ok {
			return parseProtoFile(name, `syntax = "proto3";`+text)
		}
		found, err := find(name)
		if err != nil && strings.HasPrefix(name, "google/type/") {
			if file, err := protoregistry.GlobalFiles.FindFileByPath(name); err == nil {
				return protocompile.SearchResult{Desc: file}, nil
			}
		}
		return found, err
	}
}
