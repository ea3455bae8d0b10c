package payload

import (
	"cmp"
	"slices"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// messagePlan has tables for validating, encoding and decoding a message, because the compiler's descriptors search and allocate.
type messagePlan struct {
	descriptor protoreflect.MessageDescriptor
	name       string // the full one
	form       jsonForm
	isEntry    bool
	isOwn      bool  // It is among protobufSchema.own.
	indexes    []int // its path in its file
	nested     []*messagePlan

	fields   []*fieldPlan // as they are printed: those that it declares in their order, and then its extensions by number
	declared int
	required []*fieldPlan
	oneofs   int
	low      []*fieldPlan // by number, for the usual ones
	high     map[protowire.Number]*fieldPlan
	byName   map[string]*fieldPlan // under each name that a send takes
}

type fieldPlan struct {
	name     string // An extension has its full name in brackets.
	member   string // the name as JSON, with its colon
	message  *messagePlan
	enum     *enumPlan
	number   protowire.Number
	position int32 // in messagePlan.fields
	rank     int32 // in the order of encoding
	required int32 // its position among the required fields, or -1
	oneof    int32 // its position among the oneofs, or -1. A field that is only optional has none.
	kind     protoreflect.Kind
	wire     protowire.Type // of one value

	isList, isMap, isPacked, isExtension bool
	hasPresence                          bool // It is encoded even if it is zero, and is printed only if it was encoded.
	isUTF8                               bool
	takesNull                            bool // as a value, and not for none
}

type enumPlan struct {
	descriptor protoreflect.EnumDescriptor
	numbers    map[string]int32
	names      map[int32]string // The first of several counts.
	first      int32            // the default
}

// numbered returns a field or an extension, or nil.
func (m *messagePlan) numbered(number protowire.Number) *fieldPlan {
	if uint(number) < uint(len(m.low)) {
		return m.low[number]
	}
	return m.high[number]
}

// accepts reports whether a field can be encoded with a wire type. Readers take a list of numbers in both forms, whichever it declares.
func (f *fieldPlan) accepts(wire protowire.Type) bool {
	return wire == f.wire || wire == protowire.BytesType && f.isList && f.message == nil
}

// protobufPlanner makes the plans of a schema's files and of all that they import.
type protobufPlanner struct {
	*protobufSchema
	seen       map[string]bool // paths of files
	enums      map[protoreflect.FullName]*enumPlan
	extensions map[protoreflect.FullName][]protoreflect.FieldDescriptor // by the message that they extend
}

func planProtobuf(files linker.Files) *protobufSchema {
	p := protobufPlanner{
		protobufSchema: &protobufSchema{files: files, types: map[protoreflect.FullName]*messagePlan{}},
		seen:           map[string]bool{}, enums: map[protoreflect.FullName]*enumPlan{}, extensions: map[protoreflect.FullName][]protoreflect.FieldDescriptor{},
	}
	for _, file := range files {
		p.addFile(file)
	}
	for _, m := range p.types { // Now each message that a field can name has its plan.
		p.addFields(m)
	}
	return p.protobufSchema
}

func (p *protobufPlanner) addFile(file protoreflect.FileDescriptor) {
	if p.seen[file.Path()] {
		return
	}
	p.seen[file.Path()] = true
	top := p.addMessages(file.Messages(), nil)
	if file.Path() == p.files[0].Path() {
		p.top = top
	}
	p.addExtensions(file.Extensions())
	for i := range file.Imports().Len() {
		p.addFile(file.Imports().Get(i).FileDescriptor)
	}
}

func (p *protobufPlanner) addMessages(all protoreflect.MessageDescriptors, outer []int) (plans []*messagePlan) {
	for i := range all.Len() {
		d := all.Get(i)
		m := &messagePlan{descriptor: d, name: string(d.FullName()), form: formOf(d), isEntry: d.IsMapEntry(), indexes: slices.Concat(outer, []int{i})}
		p.types[d.FullName()], plans = m, append(plans, m)
		if !m.isEntry && d.ParentFile().Path() == p.files[0].Path() {
			p.own, m.isOwn = append(p.own, m), true
		}
		m.nested = p.addMessages(d.Messages(), m.indexes)
		p.addExtensions(d.Extensions())
	}
	return plans
}

func (p *protobufPlanner) addExtensions(all protoreflect.ExtensionDescriptors) {
	for extension := range Each(all) {
		extended := extension.ContainingMessage().FullName()
		p.extensions[extended] = append(p.extensions[extended], extension)
	}
}

func (p *protobufPlanner) addFields(m *messagePlan) {
	all, extensions := slices.Collect(Each(m.descriptor.Fields())), p.extensions[m.descriptor.FullName()]
	slices.SortFunc(extensions, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	m.declared, all = len(all), append(all, extensions...)
	for i, d := range all {
		f := p.fieldOf(d)
		f.position, m.fields, m.oneofs = int32(i), append(m.fields, f), max(m.oneofs, int(f.oneof)+1)
		if d.Cardinality() == protoreflect.Required {
			f.required, m.required = int32(len(m.required)), append(m.required, f)
		}
	}
	m.indexNumbers()
	m.indexNames(all)
	m.rankFields()
}

func (p *protobufPlanner) fieldOf(d protoreflect.FieldDescriptor) *fieldPlan {
	f := &fieldPlan{
		name: string(d.Name()), number: d.Number(), kind: d.Kind(), wire: wireType(d.Kind()), required: -1, oneof: -1,
		isExtension: d.IsExtension(), hasPresence: d.HasPresence(),
	}
	f.isMap = d.IsMap() && d.MapKey() != nil && d.MapValue() != nil // A descriptor can call any message an entry.
	f.isList = d.Cardinality() == protoreflect.Repeated && !f.isMap
	if f.isExtension {
		f.name = "[" + string(d.FullName()) + "]"
	}
	f.member, f.isUTF8 = memberOf(f.name), f.kind == protoreflect.StringKind && d.Syntax() != protoreflect.Proto2
	f.isPacked = f.isList && d.IsPacked()
	oneof := d.ContainingOneof()
	if oneof != nil && !oneof.IsSynthetic() {
		f.oneof = int32(oneof.Index())
	}
	switch {
	case d.Message() != nil:
		f.message = p.types[d.Message().FullName()]
		f.takesNull = f.message.name == valueName
	case d.Enum() != nil:
		f.enum, f.takesNull = p.enumOf(d.Enum()), d.Enum().FullName() == "google.protobuf.NullValue"
	}
	return f
}

func (p *protobufPlanner) enumOf(d protoreflect.EnumDescriptor) *enumPlan {
	e := p.enums[d.FullName()]
	if e != nil {
		return e
	}
	e = &enumPlan{descriptor: d, numbers: map[string]int32{}, names: map[int32]string{}}
	for i := d.Values().Len() - 1; i >= 0; i-- {
		name, number := string(d.Values().Get(i).Name()), int32(d.Values().Get(i).Number())
		e.numbers[name], e.names[number], e.first = number, name, number
	}
	p.enums[d.FullName()] = e
	return e
}

func (m *messagePlan) indexNumbers() {
	for _, f := range m.fields {
		if int(f.number) > 2*len(m.fields)+16 { // A table of all numbers could be far larger than the schema.
			if m.high == nil {
				m.high = map[protowire.Number]*fieldPlan{}
			}
			m.high[f.number] = f
			continue
		}
		m.low = append(m.low, make([]*fieldPlan, max(int(f.number)+1-len(m.low), 0))...)
		m.low[f.number] = f
	}
}

// indexNames lets the name under which a field is printed count first, even if that is the JSON name of another.
func (m *messagePlan) indexNames(all []protoreflect.FieldDescriptor) {
	m.byName = make(map[string]*fieldPlan, len(all))
	for _, f := range m.fields {
		m.byName[f.name] = f
	}
	for _, nameOf := range []func(protoreflect.FieldDescriptor) string{protoreflect.FieldDescriptor.JSONName, protoreflect.FieldDescriptor.TextName} {
		for i, d := range all[:m.declared] {
			name := nameOf(d)
			m.byName[name] = cmp.Or(m.byName[name], m.fields[i])
		}
	}
}

// rankFields sets the order of encoding: extensions, other fields, and then each oneof, each of these by number. The format
// allows any order, but compaction compares the bytes of keys, so this one must stay. It is that of Go's library.
func (m *messagePlan) rankFields() {
	group := func(f *fieldPlan) int32 {
		if f.isExtension {
			return -2
		}
		return f.oneof
	}
	byRank := func(a, b *fieldPlan) int {
		return cmp.Or(cmp.Compare(group(a), group(b)), cmp.Compare(a.number, b.number))
	}
	for rank, f := range slices.SortedFunc(slices.Values(m.fields), byRank) {
		f.rank = int32(rank)
	}
}

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}
