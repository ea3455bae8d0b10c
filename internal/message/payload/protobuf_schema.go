package payload

import (
	"context"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protobufSchema is compiled files. A value names its message in the first of them, unless message is set.
type protobufSchema struct {
	files   linker.Files
	types   map[protoreflect.FullName]*messagePlan // also those of imports
	top     []*messagePlan                         // the outermost of the first file
	own     []*messagePlan                         // all of the first file, in its order, without the entries of maps
	message *messagePlan
}

// compileProtobuf compiles files, which find gives like their imports.
func compileProtobuf(ctx context.Context, find protocompile.ResolverFunc, names ...string) (*protobufSchema, error) {
	compiler := protocompile.Compiler{MaxParallelism: 1, Resolver: withBuiltIn(find)}
	files, err := compiler.Compile(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("the Protobuf schema does not compile: %w", brief(err))
	}
	return planProtobuf(files), nil
}

// parseProtobuf compiles the last of the sources. The earlier ones are its imports.
func parseProtobuf(ctx context.Context, sources []Source) (schema, error) {
	return compileProtobuf(ctx, importsAmong(sources), sources[len(sources)-1].Name)
}

func importsAmong(sources []Source) protocompile.ResolverFunc {
	return func(name string) (protocompile.SearchResult, error) {
		for _, each := range sources {
			if each.Name == name {
				return parseProtoFile(name, each.Text)
			}
		}
		return protocompile.SearchResult{}, fmt.Errorf("the import %q is not among the references of the schema", name)
	}
}

// parseProtoFile parses a file without its custom options.
func parseProtoFile(name, text string) (protocompile.SearchResult, error) {
	found, err := parseWithOptions(name, text)
	if err == nil {
		eachPart(descriptorOf(found).ProtoReflect(), dropCustomOptions)
	}
	return found, err
}

func descriptorOf(found protocompile.SearchResult) *descriptorpb.FileDescriptorProto {
	if found.Proto != nil {
		return found.Proto
	}
	return found.ParseResult.FileDescriptorProto()
}

// parseWithOptions parses a file, and refuses what would cost the compiler far more than the length of the file.
func parseWithOptions(name, text string) (protocompile.SearchResult, error) {
	if data := serializedFile(text); data != nil {
		file, err := parseDescriptor(name, data)
		return protocompile.SearchResult{Proto: file}, err
	}
	tooDeep := fmt.Errorf("%s is nested too deeply: the limit is %d levels", name, NestingMax)
	if bracketDepth(text) > NestingMax { // The parser would take kilobytes for each level.
		return protocompile.SearchResult{}, tooDeep
	}
	file, err := parser.Parse(name, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return protocompile.SearchResult{}, err
	}
	depth, scope := 0, 0
	enter := func(n ast.Node) error {
		depth, scope = depth+1, scope+scopeLength(n)
		if identifier, ok := n.(ast.IdentValueNode); scope > NameSizeMax || ok && len(identifier.AsIdentifier()) > NameSizeMax {
			return errLongName
		}
		if depth > NestingMax { // Option values can nest without end, and the compiler recurses.
			return tooDeep
		}
		return nil
	}
	leave := func(n ast.Node) error {
		depth, scope = depth-1, scope-scopeLength(n)
		return nil
	}
	if err := ast.Walk(file, new(ast.SimpleVisitor), ast.WithBefore(enter), ast.WithAfter(leave)); err != nil {
		return protocompile.SearchResult{}, err
	}
	return tolerateEntries(file)
}

// scopeLength returns what a node adds to the full names of all that it contains.
func scopeLength(n ast.Node) int {
	switch n := n.(type) {
	case *ast.MessageNode:
		return len(n.Name.Val)
	case *ast.GroupNode:
		return len(n.Name.Val)
	}
	return 0
}
