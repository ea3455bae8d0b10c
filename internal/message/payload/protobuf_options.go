package payload

import (
	"slices"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// tolerateEntries prepares a file for the compiler, which refuses something that registries serve: maps that are
// written as messages with the option map_entry.
func tolerateEntries(file *ast.FileNode) (protocompile.SearchResult, error) {
	entries := map[ast.Node]bool{}
	_ = ast.Walk(file, &ast.SimpleVisitor{DoVisitMessageNode: func(m *ast.MessageNode) error { // The visitor returns no error.
		m.Decls = slices.DeleteFunc(m.Decls, func(element ast.MessageElement) bool {
			option, ok := element.(*ast.OptionNode)
			if ok = ok && option.Name.Parts[0].Value() == "map_entry"; ok {
				entries[m] = option.Val.Value() == ast.Identifier("true")
			}
			return ok
		})
		return nil
	}})
	parsed, err := parser.ResultFromAST(file, true, reporter.NewHandler(nil))
	if err != nil {
		return protocompile.SearchResult{}, err
	}
	eachPart(parsed.FileDescriptorProto().ProtoReflect(), func(part protoreflect.Message) {
		if m, ok := part.Interface().(*descriptorpb.DescriptorProto); ok && entries[parsed.MessageNode(m)] && isKeyAndValue(m) {
			m.Options = &descriptorpb.MessageOptions{MapEntry: proto.Bool(true)}
		}
	})
	if len(entries) > 0 { // The compiler accepts such a map only without its source, and then its errors have no line numbers.
		return protocompile.SearchResult{Proto: parsed.FileDescriptorProto()}, nil
	}
	return protocompile.SearchResult{ParseResult: parsed}, nil
}

// eachPart visits a descriptor and all messages within it.
func eachPart(m protoreflect.Message, visit func(protoreflect.Message)) {
	visit(m)
	for field, value := range m.Range {
		switch {
		case field.Message() == nil, field.IsExtension():
		case field.IsList():
			for i := range value.List().Len() {
				eachPart(value.List().Get(i).Message(), visit)
			}
		default:
			eachPart(value.Message(), visit)
		}
	}
}

// dropCustomOptions removes options in parentheses, none of which changes how values are encoded. Registries
// hold schemas that do not import the files of their options.
func dropCustomOptions(options protoreflect.Message) {
	field := options.Descriptor().Fields().ByName("uninterpreted_option")
	if field == nil || !options.Has(field) {
		return
	}
	list, kept := options.Mutable(field).List(), 0
	for i := range list.Len() {
		if option := list.Get(i); !option.Message().Interface().(*descriptorpb.UninterpretedOption).Name[0].GetIsExtension() {
			list.Set(kept, option)
			kept++
		}
	}
	list.Truncate(kept)
}

// isKeyAndValue reports whether a message has the fields of a map's entry. The compiler does not check that, and the
// decoder relies on it.
func isKeyAndValue(m *descriptorpb.DescriptorProto) bool {
	for i, field := range m.Field {
		if int(field.GetNumber()) != i+1 || field.GetLabel() != descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL || field.OneofIndex != nil {
			return false
		}
	}
	notKeys := []protoreflect.Kind{protoreflect.FloatKind, protoreflect.DoubleKind, protoreflect.BytesKind}
	return len(m.Field) == 2 && m.Field[0].TypeName == nil && !slices.Contains(notKeys, protoreflect.Kind(m.Field[0].GetType())) &&
		m.Field[1].GetType() != descriptorpb.FieldDescriptorProto_TYPE_GROUP
}
