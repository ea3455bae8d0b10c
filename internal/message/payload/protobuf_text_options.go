package payload

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/protoutil"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

func (p *protobufText) optionLines(d protoreflect.Descriptor) {
	for _, option := range p.options(d) {
		p.linef("option %s;", option)
	}
	p.gap()
}

func bracketed(options []string) string {
	return wordIf(len(options) > 0, " ["+strings.Join(options, ", ")+"]")
}

// options returns those of a declaration, each as "name = value".
func (p *protobufText) options(d protoreflect.Descriptor) []string {
	options := p.compiledOptions(d, d.Options())
	switch {
	case p.omitsExtensions:
		return options
	case d.Parent() == nil:
		return append(options, p.looseOptions[""]...)
	}
	return append(options, p.looseOptions[d.FullName()]...)
}

func (p *protobufText) compiledOptions(owner protoreflect.Descriptor, options proto.Message) (list []string) {
	data, err := proto.MarshalOptions{AllowPartial: true}.Marshal(options)
	if err != nil || len(data) == 0 {
		return nil
	}
	// A descriptor brings its custom options as unknown fields.
	known := options.ProtoReflect().New()
	if (proto.UnmarshalOptions{Resolver: p.resolver, AllowPartial: true, RecursionLimit: NestingMax}).Unmarshal(data, known.Interface()) != nil {
		known = options.ProtoReflect()
	}
	eachLiteral(known, func(f protoreflect.FieldDescriptor, value string) {
		if !f.IsExtension() {
			list = append(list, fmt.Sprintf("%s = %s", f.Name(), value))
		} else if !p.omitsExtensions {
			list = append(list, fmt.Sprintf("(%s) = %s", p.nameFrom(owner, f), value))
		}
	})
	return list
}

// eachLiteral visits the values of a message in a fixed order. The spacing of package prototext varies on purpose.
func eachLiteral(m protoreflect.Message, visit func(f protoreflect.FieldDescriptor, value string)) {
	var fields []protoreflect.FieldDescriptor
	for f := range m.Range {
		fields = append(fields, f)
	}
	for _, f := range inOrder(true, slices.Values(fields), protoreflect.FieldDescriptor.Number) {
		var values []string
		switch {
		case f.IsMap():
			for key, value := range m.Get(f).Map().Range {
				values = append(values, fmt.Sprintf("{ key: %s, value: %s }", literal(f.MapKey(), key.Value()), literal(f.MapValue(), value)))
			}
			slices.Sort(values)
		case f.IsList():
			for element := range Each(m.Get(f).List()) {
				values = append(values, literal(f, element))
			}
		default:
			values = []string{literal(f, m.Get(f))}
		}
		for _, value := range values {
			visit(f, value)
		}
	}
}

func literal(f protoreflect.FieldDescriptor, value protoreflect.Value) string {
	switch v := value.Interface().(type) {
	case protoreflect.Message:
		var members []string
		eachLiteral(v, func(f protoreflect.FieldDescriptor, value string) {
			members = append(members, " "+f.TextName()+": "+value)
		})
		return "{" + strings.Join(members, ",") + " }"
	case protoreflect.EnumNumber:
		if named := f.Enum().Values().ByNumber(v); named != nil {
			return string(named.Name())
		}
	case string:
		return quoteProto(v)
	case []byte:
		return quoteProto(string(v))
	}
	return numberLiteral(value.Interface())
}

// numberLiteral also spells inf and nan.
func numberLiteral(number any) string {
	return strings.ToLower(strings.TrimPrefix(fmt.Sprint(number), "+"))
}

// quoteProto uses only the escapes that all parsers of Protobuf know.
func quoteProto(text string) string {
	out, isText := []byte{'"'}, utf8.ValidString(text)
	for _, b := range []byte(text) {
		switch {
		case b == '"', b == '\\':
			out = append(out, '\\', b)
		case b == '\n':
			out = append(out, `\n`...)
		case b < ' ', b == 0x7f, b > 0x7f && !isText:
			out = fmt.Appendf(out, `\%03o`, b)
		default:
			out = append(out, b)
		}
	}
	return string(append(out, '"'))
}

func usualJSONName(field string) string {
	words := strings.Split(field, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

// pseudoOptions returns the attributes of a field that are written like options.
func pseudoOptions(f protoreflect.FieldDescriptor) (list []string) {
	if f.HasDefault() {
		list = append(list, "default = "+literal(f, f.Default()))
	}
	// Compilers differ in whether they fill in the usual name.
	if name := protoutil.ProtoFromFieldDescriptor(f).JsonName; name != nil && *name != usualJSONName(string(f.Name())) && !f.IsExtension() {
		list = append(list, "json_name = "+quoteProto(*name))
	}
	return list
}

// customOptions returns the options in parentheses of a file that is not compiled, by the full name of their owner.
func customOptions(file *descriptorpb.FileDescriptorProto) map[protoreflect.FullName][]string {
	type uninterpreted interface {
		GetUninterpretedOption() []*descriptorpb.UninterpretedOption
	}
	all := map[protoreflect.FullName][]string{}
	collect := func(name protoreflect.FullName, owner proto.Message) error {
		m := owner.ProtoReflect()
		for _, option := range m.Get(m.Descriptor().Fields().ByName("options")).Message().Interface().(uninterpreted).GetUninterpretedOption() {
			if option.Name[0].GetIsExtension() {
				all[name] = append(all[name], optionAsWritten(option))
			}
		}
		return nil
	}
	_, _ = collect("", file), walk.DescriptorProtos(file, collect) // collect returns no error.
	return all
}

func optionAsWritten(o *descriptorpb.UninterpretedOption) string {
	var parts []string
	for _, part := range o.Name {
		parts = append(parts, wordIf(part.GetIsExtension(), "(")+part.GetNamePart()+wordIf(part.GetIsExtension(), ")"))
	}
	value := quoteProto(string(o.StringValue))
	switch {
	case o.IdentifierValue != nil:
		value = *o.IdentifierValue
	case o.PositiveIntValue != nil:
		value = numberLiteral(*o.PositiveIntValue)
	case o.NegativeIntValue != nil:
		value = numberLiteral(*o.NegativeIntValue)
	case o.DoubleValue != nil:
		value = numberLiteral(*o.DoubleValue)
	case o.AggregateValue != nil:
		value = "{ " + joinTokens(*o.AggregateValue) + " }"
	}
	return strings.Join(parts, ".") + " = " + value
}

// joinTokens removes some of the spaces that the parser has put between all tokens. Java's parser refuses "- 1" and "a . b".
func joinTokens(text string) string {
	var out []byte
	var quote byte
	for i := 0; i < len(text); i++ {
		switch b := text[i]; {
		case b == '\\':
			out, i = append(out, b), i+1
		case b == quote:
			quote = 0
		case quote != 0:
		case b == '"', b == '\'':
			quote = b
		case b == ' ' && i > 0 && (text[i-1] == '-' || strings.HasSuffix(text[:i], " .") || strings.HasPrefix(text[i:], " . ") ||
			strings.HasPrefix(text[i:], " :") || strings.HasPrefix(text[i:], " ,")):
			continue
		}
		out = append(out, text[i])
	}
	return string(out)
}
