package payload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"galgo/internal/message/input"
)

func loadFile(path, messageType string) (schema, error) {
	extension := strings.ToLower(filepath.Ext(path))
	if !slices.Contains([]string{".avsc", ".json", ".proto", ".binpb", ".desc", ".pb", ".protoset"}, extension) {
		return nil, errors.New("want a file that ends in .avsc, .proto or .json (JSON Schema), or a descriptor set that ends in .binpb, .desc, .pb or .protoset")
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var s *protobufSchema
	switch extension {
	case ".avsc", ".json":
		if messageType != "" {
			return nil, fmt.Errorf("a message type is only for Protobuf, and this file ends in %s", extension)
		}
		sources := []Source{{filepath.Base(path), textOf(data)}}
		if extension == ".json" {
			return compileJSONSchema(sources)
		}
		return parseAvro(sources)
	case ".proto":
		s, err = compileProtobuf(context.Background(), resolverFor(path), filepath.Base(path))
	default:
		s, err = compileDescriptorSet(data)
	}
	if err != nil {
		return nil, err
	}
	return s, s.choose(messageType)
}

// textOf reads a file however an editor has saved it. One of an unknown encoding stays as it is, since that may affect only comments.
func textOf(data []byte) string {
	text, err := input.ReadText(bytes.NewReader(data), input.Options{RecordMax: 2*len(data) + 1})
	if err != nil {
		return strings.TrimPrefix(string(data), "\uFEFF")
	}
	return text
}

// resolverFor reads the imports of a .proto file.
func resolverFor(importer string) protocompile.ResolverFunc {
	return func(name string) (protocompile.SearchResult, error) {
		path := FindImport(Protobuf, importer, name)
		if path == "" {
			return protocompile.SearchResult{}, fmt.Errorf("the import %q is neither in the directory of the file nor above it", name)
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return protocompile.SearchResult{}, err
		}
		return parseProtoFile(name, textOf(text))
	}
}

func compileDescriptorSet(data []byte) (*protobufSchema, error) {
	var set descriptorpb.FileDescriptorSet
	if proto.Unmarshal(data, &set) != nil || len(set.File) == 0 {
		return nil, errors.New("the file is not a descriptor set; make one with protoc --include_imports --descriptor_set_out")
	}
	var names []string
	for _, file := range set.File {
		names = append(names, file.GetName())
	}
	return compileProtobuf(context.Background(), func(name string) (protocompile.SearchResult, error) {
		if at := slices.Index(names, name); at >= 0 {
			return protocompile.SearchResult{Proto: set.File[at]}, nil
		}
		return protocompile.SearchResult{}, fmt.Errorf("the set lacks the import %q; make it with protoc --include_imports", name)
	}, names...)
}

// choose sets the message of all values, by its full name or the last part of that. A single message needs no name.
func (s *protobufSchema) choose(name string) error {
	if s.message = s.types[protoreflect.FullName(name)]; s.message != nil {
		return nil
	}
	var all, matching []string
	for _, file := range s.files {
		for i := 0; i < file.Messages().Len() && file.Package() != "google.protobuf"; i++ {
			m := file.Messages().Get(i)
			if all = append(all, string(m.FullName())); name == "" || name == string(m.Name()) {
				s.message, matching = s.types[m.FullName()], append(matching, string(m.FullName()))
			}
		}
	}
	switch {
	case len(matching) == 1:
		return nil
	case len(all) == 0:
		return errors.New("the file defines no message")
	case len(matching) == 0:
		return brief(fmt.Errorf("the file has no message type %q; it has %s", name, strings.Join(all, ", ")))
	}
	return brief(fmt.Errorf("name the message type, one of %s", strings.Join(matching, ", ")))
}
