package payload

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/protoutil"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protobufFile is a compiled file, with what its text needs beyond that.
type protobufFile struct {
	*protobufSchema
	// countsEntries says that the entries of maps came as messages, so that message indexes count them.
	countsEntries bool
	// looseOptions are custom options that do not compile, by the full name of their owner. That of the file is empty.
	looseOptions map[protoreflect.FullName][]string
}

func newProtobuf(references []Source, text string) (*Schema, error) {
	file, err := compileFile(references, text)
	if err != nil {
		return nil, err
	}
	canonical := file.text(protobufStyle{})
	if len(canonical) > SchemaSizeMax {
		return nil, errLongSchema
	}
	if canonical != text { // The schema must behave as it will when it is read again.
		if file, err = compileFile(references, canonical); err != nil {
			return nil, err
		}
		canonical = file.text(protobufStyle{})
	}
	err = file.checkRequiredFields()
	if err != nil {
		return nil, err
	}
	return &Schema{
		parsed: file.protobufSchema, canonical: canonical, validate: file.validate, size: len(file.types) << 10,
		normalize: func() string { return file.text(protobufStyle{sorts: true}) },
		formats: map[string]func() (string, error){
			"serialized":        file.serialized,
			"ignore_extensions": func() (string, error) { return file.text(protobufStyle{omitsExtensions: true}), nil },
		},
	}, nil
}

func compileFile(references []Source, text string) (*protobufFile, error) {
	name := "schema"
	for slices.ContainsFunc(references, func(r Source) bool { return r.Name == name }) {
		name += "_"
	}
	root, err := parseWithOptions(name, text)
	if err == nil {
		err = walk.DescriptorProtos(descriptorOf(root), checkOneofs)
	}
	if err != nil {
		return nil, fmt.Errorf("the Protobuf schema does not compile: %w", err)
	}
	find := func(path string) (protocompile.SearchResult, error) {
		if path == name {
			return root, nil // The compiler works on a copy.
		}
		return importsAmong(references)(path)
	}
	file := &protobufFile{countsEntries: root.Proto != nil}
	if file.protobufSchema, err = compileProtobuf(context.Background(), find, name); err != nil {
		if file.looseOptions = customOptions(descriptorOf(root)); len(file.looseOptions) == 0 {
			return nil, err
		}
		eachPart(descriptorOf(root).ProtoReflect(), dropCustomOptions)
		if file.protobufSchema, err = compileProtobuf(context.Background(), find, name); err != nil {
			return nil, err
		}
	}
	return file, checkGroups(file.files[0])
}

func checkOneofs(name protoreflect.FullName, part proto.Message) error {
	if m, ok := part.(*descriptorpb.DescriptorProto); ok && len(m.OneofDecl) > OneofsMax {
		return fmt.Errorf("%s has more than the limit of %d oneofs and optional fields", name, OneofsMax)
	}
	return nil
}

// checkGroups refuses what only a descriptor can say, and whose text would not end: a group that its field does not declare.
func checkGroups(file protoreflect.FileDescriptor) error {
	return walk.Descriptors(file, func(d protoreflect.Descriptor) error {
		f, ok := d.(protoreflect.FieldDescriptor)
		if ok && isGroup(f) && (f.Message().Parent() != f.Parent() || strings.ToLower(string(f.Message().Name())) != string(f.Name())) {
			return fmt.Errorf("the group %s is not declared by its field %s", f.Message().FullName(), f.FullName())
		}
		return nil
	})
}

// serializedFile returns the bytes of a text in base64, or nil. No statement of a .proto file is base64, but a comment can be.
func serializedFile(text string) []byte {
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil || len(data) == 0 || data[0] == 0xff {
		return nil
	}
	return data
}

func parseDescriptor(name string, data []byte) (*descriptorpb.FileDescriptorProto, error) {
	file := new(descriptorpb.FileDescriptorProto)
	if (proto.UnmarshalOptions{RecursionLimit: NestingMax, Resolver: new(protoregistry.Types)}).Unmarshal(data, file) != nil {
		return nil, errors.New("want .proto text, or a FileDescriptorProto in base64")
	}
	file.Name, file.SourceCodeInfo = &name, nil
	err := walk.DescriptorProtos(file, func(full protoreflect.FullName, part proto.Message) error {
		// Generated code leaves the usual names out, and the compiler would take them for empty ones, which conflict.
		if f, ok := part.(*descriptorpb.FieldDescriptorProto); ok && f.JsonName == nil {
			f.JsonName = new(usualJSONName(f.GetName()))
		}
		if len(full) > 3*NameSizeMax { // package, scope and name
			return errLongName
		}
		return nil
	})
	if err == nil { // The compiler trusts a descriptor.
		_, err = protodesc.FileOptions{AllowUnresolvable: true}.New(file, nil)
	}
	return file, err
}

func (f *protobufFile) serialized() (string, error) {
	file := proto.CloneOf(protoutil.ProtoFromFileDescriptor(f.files[0]))
	file.Name = new("default") // as in Confluent's registry
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
	return base64.StdEncoding.EncodeToString(data), err
}
