package payload

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// The serializers of Python and JavaScript register such descriptors.
func TestADescriptorNeedsNoJSONNames(t *testing.T) {
	order := &descriptorpb.DescriptorProto{Name: new("Order")}
	for i, name := range []string{"id", "due_at"} {
		order.Field = append(order.Field, &descriptorpb.FieldDescriptorProto{
			Name: &name, Number: new(int32(i + 1)), Type: descriptorpb.FieldDescriptorProto_TYPE_INT64.Enum(), Label: descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL.Enum(),
		})
	}
	data, err := proto.Marshal(&descriptorpb.FileDescriptorProto{Syntax: new("proto3"), MessageType: []*descriptorpb.DescriptorProto{order}})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(Protobuf, []Source{{Text: base64.StdEncoding.EncodeToString(data)}})
	if err != nil {
		t.Fatal(err)
	}
	if want := "int64 due_at = 2;"; !strings.Contains(s.Canonical(), want) {
		t.Errorf("want %q in\n%s", want, s.Canonical())
	}
}
