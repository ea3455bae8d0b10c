package payload

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/protoutil"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Each yields the elements of one of the lists in a Protobuf descriptor.
func Each[T any](list interface {
	Len() int
	Get(int) T
}) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range list.Len() {
			if !yield(list.Get(i)) {
				return
			}
		}
	}
}

type protobufStyle struct {
	sorts           bool // imports, fields, values of enums, and reservations
	omitsExtensions bool // and custom options
}

// protobufText writes .proto text in the layout of Confluent's registry. It is no library's printer, because the text is
// stored and compared, each message must keep its index, and options must survive that do not compile.
type protobufText struct {
	*protobufFile
	protobufStyle
	resolver linker.Resolver
	declared map[protoreflect.FullName]bool // all that can hide a type
	inline   map[protoreflect.FullName]bool // messages that their field declares: groups, and most entries of maps
	out      []byte
	depth    int
}

func (f *protobufFile) text(style protobufStyle) string {
	file := f.files[0]
	p := protobufText{protobufFile: f, protobufStyle: style, resolver: linker.ResolverFromFile(file),
		declared: map[protoreflect.FullName]bool{}, inline: map[protoreflect.FullName]bool{}}
	p.declare(file, map[string]bool{})
	if file.Syntax() == protoreflect.Editions {
		p.linef("edition = %q;", strings.TrimPrefix(protoutil.ProtoFromFileDescriptor(file).GetEdition().String(), "EDITION_"))
	} else {
		p.linef("syntax = %q;", file.Syntax())
	}
	if file.Package() != "" {
		p.linef("package %s;", file.Package())
	}
	p.gap()
	for _, each := range inOrder(p.sorts, Each(file.Imports()), protoreflect.FileImport.Path) {
		p.linef("import %s%s;", wordIf(each.IsPublic, "public "), quoteProto(each.Path()))
	}
	p.gap()
	p.optionLines(file)
	p.declarations(file, p.pendingIn(file, nil))
	for service := range Each(file.Services()) {
		p.service(service)
	}
	return strings.TrimRight(string(p.out), "\n") + "\n"
}

func inOrder[T any, K cmp.Ordered](sorts bool, all iter.Seq[T], key func(T) K) []T {
	if !sorts {
		return slices.Collect(all)
	}
	return slices.SortedStableFunc(all, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

func wordIf(condition bool, word string) string {
	if condition {
		return word
	}
	return ""
}

func (p *protobufText) linef(format string, args ...any) {
	p.out = append(fmt.Appendf(append(p.out, strings.Repeat("  ", p.depth)...), format, args...), '\n')
}

// gap ends a paragraph, if one has begun.
func (p *protobufText) gap() {
	if !bytes.HasSuffix(p.out, []byte("\n\n")) && !bytes.HasSuffix(p.out, []byte("{\n")) {
		p.out = append(p.out, '\n')
	}
}

func (p *protobufText) openf(format string, args ...any) {
	p.linef(format+" {", args...)
	p.depth++
}

func (p *protobufText) close() {
	p.depth--
	if p.out = bytes.TrimRight(p.out, "\n"); bytes.HasSuffix(p.out, []byte("{")) {
		p.out = append(p.out, "}\n"...)
		return
	}
	p.out = append(p.out, '\n')
	p.linef("}")
}

// protobufScope is a file or a message.
type protobufScope interface {
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

// pendingMessages are those of a scope that are not written yet, in the order of their indexes.
type pendingMessages struct {
	list []protoreflect.MessageDescriptor
}

func isGroup(f protoreflect.FieldDescriptor) bool {
	return f.Kind() == protoreflect.GroupKind && f.Syntax() == protoreflect.Proto2
}

// pendingIn decides which messages of a scope their fields declare. Java's readers do not count the entry of a map<K, V>,
// so an entry that the writer counts stays a message if the index of another depends on it.
func (p *protobufText) pendingIn(scope protobufScope, fields []protoreflect.FieldDescriptor) *pendingMessages {
	messages := slices.Collect(Each(scope.Messages()))
	last := len(messages) - 1
	for last >= 0 && messages[last].IsMapEntry() {
		last--
	}
	if !p.omitsExtensions {
		fields = slices.AppendSeq(slices.Clip(fields), Each(scope.Extensions()))
	}
	for _, f := range fields {
		if isGroup(f) || f.IsMap() && (p.sorts || !p.countsEntries || f.Message().Index() > last) {
			p.inline[f.Message().FullName()] = true
		}
	}
	return &pendingMessages{messages}
}

func (p *protobufText) declaresMessage(f protoreflect.FieldDescriptor) bool {
	return (isGroup(f) || f.IsMap()) && p.inline[f.Message().FullName()]
}

// messagesBefore writes the messages that must precede some fields to keep their indexes.
func (p *protobufText) messagesBefore(pending *pendingMessages, fields ...protoreflect.FieldDescriptor) {
	for _, f := range fields {
		if p.declaresMessage(f) {
			p.messagesUntilInline(pending)
		}
	}
}

func (p *protobufText) messagesUntilInline(pending *pendingMessages) {
	for len(pending.list) > 0 {
		m := pending.list[0]
		if pending.list = pending.list[1:]; p.inline[m.FullName()] {
			return
		}
		p.openf("message %s", m.Name())
		p.messageBody(m)
	}
}

func (p *protobufText) declarations(scope protobufScope, pending *pendingMessages) {
	for f := range Each(scope.Extensions()) {
		if !p.omitsExtensions {
			p.messagesBefore(pending, f)
			p.openf("extend %s", p.nameFrom(f, f.ContainingMessage()))
			p.field(f)
			p.close()
		}
	}
	p.gap()
	for len(pending.list) > 0 {
		p.messagesUntilInline(pending)
	}
	for enum := range Each(scope.Enums()) {
		p.enum(enum)
	}
}

// OneofOf returns the oneof that a field was declared in, or nil.
func OneofOf(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if f.HasOptionalKeyword() { // Its oneof is the compiler's.
		return nil
	}
	return f.ContainingOneof()
}

func (p *protobufText) messageBody(m protoreflect.MessageDescriptor) {
	defer p.close()
	var reserved [][2]int32
	for r := range Each(m.ReservedRanges()) {
		reserved = append(reserved, [2]int32{int32(r[0]), int32(r[1]) - 1})
	}
	p.reserved(reserved, int32(protowire.MaxValidNumber), m.ReservedNames())
	p.optionLines(m)
	fields := slices.Collect(Each(m.Fields()))
	if !slices.ContainsFunc(fields, isGroup) { // A group has an index, so it stays in its place.
		fields = inOrder(p.sorts, slices.Values(fields), protoreflect.FieldDescriptor.Number)
		fields = inOrder(true, slices.Values(fields), func(f protoreflect.FieldDescriptor) string { return wordIf(OneofOf(f) != nil, "last") })
	}
	members := map[protoreflect.OneofDescriptor][]protoreflect.FieldDescriptor{}
	for _, f := range fields {
		members[OneofOf(f)] = append(members[OneofOf(f)], f)
	}
	pending := p.pendingIn(m, fields)
	for _, f := range fields {
		if oneof := OneofOf(f); oneof == nil {
			p.messagesBefore(pending, f)
			p.field(f)
		} else if members[oneof][0] == f {
			p.messagesBefore(pending, members[oneof]...)
			p.gap()
			p.openf("oneof %s", oneof.Name())
			p.optionLines(oneof)
			for _, member := range members[oneof] {
				p.field(member)
			}
			p.close()
		}
	}
	p.gap()
	for i := 0; i < m.ExtensionRanges().Len() && !p.omitsExtensions; i++ {
		r := m.ExtensionRanges().Get(i)
		p.linef("extensions %s%s;", rangeText(int32(r[0]), int32(r[1])-1, int32(protowire.MaxValidNumber)), bracketed(p.compiledOptions(m, m.ExtensionRangeOptions(i))))
	}
	p.declarations(m, pending)
}

func (p *protobufText) field(f protoreflect.FieldDescriptor) {
	label := wordIf(f.Cardinality() == protoreflect.Repeated || f.HasOptionalKeyword() || f.Syntax() == protoreflect.Proto2 && OneofOf(f) == nil, f.Cardinality().String()+" ")
	options := bracketed(append(pseudoOptions(f), p.options(f)...))
	switch {
	case !p.declaresMessage(f):
		p.linef("%s%s %s = %d%s;", label, p.typeFrom(f), f.Name(), f.Number(), options)
	case f.IsMap():
		p.linef("map<%s, %s> %s = %d%s;", f.MapKey().Kind(), p.typeFrom(f.MapValue()), f.Name(), f.Number(), options)
	default:
		p.openf("%sgroup %s = %d%s", label, f.Message().Name(), f.Number(), options)
		p.messageBody(f.Message())
	}
}

func (p *protobufText) enum(e protoreflect.EnumDescriptor) {
	p.openf("enum %s", e.Name())
	defer p.close()
	var reserved [][2]int32
	for r := range Each(e.ReservedRanges()) {
		reserved = append(reserved, [2]int32{int32(r[0]), int32(r[1])})
	}
	p.reserved(reserved, math.MaxInt32, e.ReservedNames())
	p.optionLines(e)
	values := slices.Collect(Each(e.Values()))
	copy(values[1:], inOrder(p.sorts, slices.Values(values[1:]), protoreflect.EnumValueDescriptor.Number)) // The first is the default.
	for _, v := range values {
		p.linef("%s = %d%s;", v.Name(), v.Number(), bracketed(p.options(v)))
	}
}

func (p *protobufText) reserved(ranges [][2]int32, highest int32, names protoreflect.Names) {
	for _, r := range inOrder(p.sorts, slices.Values(ranges), func(r [2]int32) int32 { return r[0] }) {
		p.linef("reserved %s;", rangeText(r[0], r[1], highest))
	}
	for _, name := range inOrder(p.sorts, Each(names), func(n protoreflect.Name) protoreflect.Name { return n }) {
		if p.files[0].Syntax() == protoreflect.Editions {
			p.linef("reserved %s;", name)
		} else {
			p.linef("reserved %s;", quoteProto(string(name)))
		}
	}
	p.gap()
}

func rangeText(first, last, highest int32) string {
	switch last {
	case first:
		return fmt.Sprint(first)
	case highest:
		return fmt.Sprintf("%d to max", first)
	}
	return fmt.Sprintf("%d to %d", first, last)
}

func (p *protobufText) service(s protoreflect.ServiceDescriptor) {
	p.gap()
	p.openf("service %s", s.Name())
	defer p.close()
	p.optionLines(s)
	for m := range Each(s.Methods()) {
		p.openf("rpc %s (%s%s) returns (%s%s)", m.Name(),
			wordIf(m.IsStreamingClient(), "stream "), p.nameFrom(m, m.Input()), wordIf(m.IsStreamingServer(), "stream "), p.nameFrom(m, m.Output()))
		p.optionLines(m)
		p.close()
	}
}

func (p *protobufText) declare(file protoreflect.FileDescriptor, seen map[string]bool) {
	seen[file.Path()] = true
	for name := file.Package(); name != ""; name = name.Parent() {
		p.declared[name] = true
	}
	_ = walk.Descriptors(file, func(d protoreflect.Descriptor) error { // The visitor returns no error.
		p.declared[d.FullName()] = true
		return nil
	})
	for each := range Each(file.Imports()) {
		if !seen[each.Path()] {
			p.declare(each.FileDescriptor, seen)
		}
	}
}

func (p *protobufText) typeFrom(f protoreflect.FieldDescriptor) string {
	switch {
	case f.Message() != nil:
		return p.nameFrom(f, f.Message())
	case f.Enum() != nil:
		return p.nameFrom(f, f.Enum())
	}
	return f.Kind().String()
}

// protobufKeywords cannot begin the name of a type everywhere.
var protobufKeywords = strings.Fields(`double float int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string bytes
	group map message enum oneof option optional required repeated reserved extend extensions stream`)

// nameFrom returns the name by which a declaration refers to another: relative within a package, full outside it, and
// with a leading dot if something nearer would hide it.
func (p *protobufText) nameFrom(user, used protoreflect.Descriptor) string {
	full := string(used.FullName())
	var shared protoreflect.FullName
	if user.ParentFile().Package() == used.ParentFile().Package() {
		for shared = user.FullName().Parent(); shared != "" && !strings.HasPrefix(full, string(shared)+"."); {
			shared = shared.Parent()
		}
	}
	name := strings.TrimPrefix(full, string(shared)+".")
	first, _, _ := strings.Cut(name, ".")
	isHidden := slices.Contains(protobufKeywords, first)
	for scope := user.FullName(); scope != shared && !isHidden; scope = scope.Parent() {
		isHidden = p.declared[scope.Append(protoreflect.Name(first))]
	}
	if isHidden {
		return "." + full
	}
	return name
}
