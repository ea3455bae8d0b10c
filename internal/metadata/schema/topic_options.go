package schema

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/message/codec"
)

// TopicOptions holds the effective options of a topic, whether a client set them or the server
// filled them in. It is comparable with ==.
type TopicOptions struct {
	Compression                  galgo.CompressionAlgorithm // none in normalized options, which have ConfigCompression
	SegmentSize                  uint64                     // bytes
	EnforceFsync                 bool                       // see Durability
	MessagesRequiredToSave       uint32
	SizeOfMessagesRequiredToSave uint64 // bytes
	PreallocateSegments          bool
	FixedPartitions              bool
	KeyHash                      galgo.KeyHash
	ReplicationFactor            uint32 // 0 if no client has asked for one
	Replicas                     uint8  // 0 for auto; see ReplicasIn
	Configs                      TopicConfigs

	// Limits reads the retention. Normalized options have no expiry, and a size only for the whole topic.
	expiry, topicSize uint64 // µs and bytes, or galgo.Never
	normalized        bool

	// sent holds the values that clients sent, in the order of optionSpecs; a zero kind means not
	// sent. The first options block of a response shows these, and after an update they can differ
	// from the fields above.
	sent [optionCount]sentOption
}

type sentOption struct {
	kind galgo.ValueKind
	data string
}

// Durability says whether a topic syncs before it acknowledges.
type Durability uint8

// The durabilities: the server's own default, an explicit enforce_fsync=true, and
// an explicit enforce_fsync=false.
const (
	DurabilityDefault Durability = iota
	DurabilityFsync
	DurabilityMemory
)

// Durability distinguishes an explicit enforce_fsync=false from an absent one, which responses also
// show as false.
func (o *TopicOptions) Durability() Durability {
	switch {
	case !o.Explicit(galgo.OptionEnforceFsync):
		return DurabilityDefault
	case o.EnforceFsync:
		return DurabilityFsync
	}
	return DurabilityMemory
}

// DefaultTopicOptions returns the options of a topic that is created without any.
func DefaultTopicOptions() TopicOptions {
	return TopicOptions{
		Compression:                  galgo.CompressionNone,
		expiry:                       galgo.Never,
		topicSize:                    galgo.Never,
		SegmentSize:                  galgo.SegmentSizeDefault,
		MessagesRequiredToSave:       galgo.MessagesRequiredToSaveDefault,
		SizeOfMessagesRequiredToSave: galgo.SizeOfMessagesRequiredToSaveDefault,
	}
}

// Explicit reports whether a client set the option. An option that was created with the "server
// default" value counts as not set.
func (o *TopicOptions) Explicit(key string) bool {
	i, ok := optionIndex(key)
	return ok && o.sent[i].kind != 0
}

// ParseTopicOptions resolves the options of a new topic with the given partition count. The error
// is an Error with CodeUnsupportedOptionKey, CodeInvalidOptionValue, CodeInvalidReplicationFactor, or
// CodeInvalidTopicSize for a maximum below the segment size. For a malformed block it is an ErrUndecodable.
func ParseTopicOptions(block codec.Options, partitions uint32) (TopicOptions, error) {
	o := DefaultTopicOptions()
	entries, err := block.Entries()
	if err != nil {
		return TopicOptions{}, err
	}
	compaction, entries, err := cutCompaction(entries)
	if err != nil {
		return TopicOptions{}, err
	}
	persisted := false
	for _, e := range entries {
		if isLaterSpelling(string(e.Key.Data)) {
			asked, err := decodeDurability(e.Value)
			if err != nil {
				return TopicOptions{}, invalidValue(e, err)
			}
			persisted = persisted || asked
			continue
		}
		set := optionNamed(string(e.Key.Data)).write
		if string(e.Key.Data) == galgo.OptionKeepUnread {
			set = setKeepUnread
		}
		if set != nil {
			if err := set(&o, e); err != nil {
				return TopicOptions{}, err
			}
			continue
		}
		i, ok := optionIndex(string(e.Key.Data))
		if !ok {
			return TopicOptions{}, unsupportedKey(e.Key)
		}
		isDefault, err := optionSpecs[i].set(&o, e.Value)
		if err != nil {
			return TopicOptions{}, invalidValue(e, err)
		}
		if !isDefault {
			o.send(i, optionSpecs[i].get(&o))
		}
	}
	if persisted {
		if err := o.persist(); err != nil {
			return TopicOptions{}, err
		}
	}
	if err := compaction.apply(&o, new(DefaultTopicOptions())); err != nil {
		return TopicOptions{}, err
	}
	if err := o.checkSizes(partitions, false); err != nil {
		return TopicOptions{}, err
	}
	return o, nil
}

// CheckTopicUpdate validates an update without knowing the topic or the feature level. It returns
// the errors of UpdateAtLevel that depend on neither.
func CheckTopicUpdate(block codec.Options) error {
	o := DefaultTopicOptions()
	_, err := o.updateBesideCompaction(block)
	return err
}

// UpdateAtLevel returns the options after a client's UpdateTopic at a feature level. From Level3 on,
// it is Update with the compaction options, and it keeps the Kafka configs in agreement.
func (o TopicOptions) UpdateAtLevel(block codec.Options, level Level, partitions uint32) (TopicOptions, error) {
	return o.Edited(partitions, func(o TopicOptions) (TopicOptions, error) { return o.updateExpanded(block, level) })
}

func (o TopicOptions) updateExpanded(block codec.Options, level Level) (TopicOptions, error) {
	if level < Level3 {
		return o.Update(block)
	}
	old := o
	compaction, err := o.updateBesideCompaction(block)
	if err != nil {
		return TopicOptions{}, err
	}
	if old.FixedPartitions && o.KeyHash != old.KeyHash {
		return TopicOptions{}, galgo.Errorf(galgo.CodePartitionResizeDisabled, "%s cannot change in a topic with fixed partitions, because keys would move", galgo.OptionKeyHash)
	}
	if err := o.checkInSync(&old); err != nil {
		return TopicOptions{}, err
	}
	o = o.overriding(&old, level)
	if err := compaction.apply(&o, &old); err != nil {
		return TopicOptions{}, err
	}
	if err := o.keepLiftedLimits(&old); err != nil {
		return TopicOptions{}, err
	}
	if err := o.checkSizes(0, level >= Level5); err != nil {
		return TopicOptions{}, err
	}
	return o, nil
}

// Update returns Expanded options after an update that leaves the Kafka configs alone. Options in the block
// replace the current ones, except that the "server default" value leaves the field unchanged. Not all
// keys are updatable. The errors are those of ParseTopicOptions.
func (o TopicOptions) Update(block codec.Options) (TopicOptions, error) {
	entries, err := block.Entries()
	if err != nil {
		return TopicOptions{}, err
	}
	small := o.topicSize < o.SegmentSize || o.Configs.FollowsDefaults() // Either shows Level5.
	if err := o.update(entries); err != nil {
		return TopicOptions{}, err
	}
	if err := o.checkSizes(0, small); err != nil {
		return TopicOptions{}, err
	}
	return o, nil
}

// updateBesideCompaction applies all options but those for compaction, which it returns.
func (o *TopicOptions) updateBesideCompaction(block codec.Options) (compactionChange, error) {
	entries, err := block.Entries()
	if err != nil {
		return compactionChange{}, err
	}
	compaction, entries, err := cutCompaction(entries)
	if err != nil {
		return compaction, err
	}
	return compaction, o.update(entries)
}

func (o *TopicOptions) update(entries []galgo.Header) error {
	for _, e := range entries {
		if set := optionNamed(string(e.Key.Data)).write; set != nil {
			if err := set(o, e); err != nil {
				return err
			}
			continue
		}
		i, ok := optionIndex(string(e.Key.Data))
		if !ok || !optionSpecs[i].listed.Updatable {
			return unsupportedKey(e.Key)
		}
		if _, err := optionSpecs[i].set(o, e.Value); err != nil {
			return invalidValue(e, err)
		}
		o.send(i, e.Value) // as sent, not as resolved: clients expect to read back what they sent
	}
	return nil
}

func (o *TopicOptions) send(i int, v galgo.Value) {
	o.sent[i] = sentOption{kind: v.Kind, data: string(v.Data)}
}

// checkSizes compares options with each other and with the number of partitions. With small, the size limit may be below
// the segment size, because retention seals segments early to fit it.
func (o *TopicOptions) checkSizes(partitions uint32, small bool) error {
	if small && o.topicSize < galgo.SegmentSizeMin {
		return galgo.Errorf(galgo.CodeInvalidTopicSize, "%s %d is below the minimum of %d bytes", galgo.OptionMaxTopicSize, o.topicSize, galgo.SegmentSizeMin)
	}
	if !small && o.topicSize < o.SegmentSize {
		return galgo.Errorf(galgo.CodeInvalidTopicSize, "%s %d is below %s %d", galgo.OptionMaxTopicSize, o.topicSize, galgo.OptionSegmentSize, o.SegmentSize)
	}
	if o.PreallocateSegments && o.SegmentSize*uint64(partitions) > galgo.PreallocatedMax {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s: %d partitions with segments of %d bytes exceed the preallocation limit of %d bytes", galgo.OptionPreallocateSegments, partitions, o.SegmentSize, uint64(galgo.PreallocatedMax))
	}
	return o.checkRetention()
}

// AppendExplicit appends the block of the options that clients set, in the order
// of keys, without a length.
func (o *TopicOptions) AppendExplicit(b []byte) []byte {
	for i, s := range o.sent {
		if s.kind != 0 {
			b = AppendOption(b, optionSpecs[i].Option, galgo.Value{Kind: s.kind, Data: []byte(s.data)})
		}
	}
	return b
}

// AppendDerived appends the block of the options that the server filled in, in the
// order of keys, without a length. TopicInfo.ResolveOptions adds those of Level3.
func (o *TopicOptions) AppendDerived(b []byte) []byte {
	for i, s := range o.sent {
		if s.kind == 0 && !optionSpecs[i].isSparse() {
			b = AppendOption(b, optionSpecs[i].Option, optionSpecs[i].get(o))
		}
	}
	return b
}

// AppendOption appends an entry to a block of options.
func AppendOption(b []byte, key string, v galgo.Value) []byte {
	return codec.AppendField(codec.AppendField(b, galgo.StringValue(key)), v)
}

func unsupportedKey(key galgo.Value) error {
	return galgo.Errorf(galgo.CodeUnsupportedOptionKey, "option %q is unknown, or cannot be set by this request", key.Data)
}

func invalidValue(e galgo.Header, err error) error {
	code := galgo.CodeInvalidOptionValue
	if errors.Is(err, errReplicationRange) {
		code = galgo.CodeInvalidReplicationFactor
	}
	return galgo.Errorf(code, "option %q: %v", e.Key.Data, err)
}

// isSparse reports whether a topic stores the option only if a client has set it. All other topics thus keep the bytes that
// earlier releases give them, in snapshots and in cached responses.
func (s *Setting) isSparse() bool { return s.level > Level1 }

const optionCount = 12

// optionSpecs has the options that are fields. It is sorted by key, which is the order in which replies list the options.
var optionSpecs = [optionCount]*Setting(settingsWith(func(s *Setting) bool { return s.set != nil }))

func optionIndex(key string) (int, bool) {
	for i := range optionSpecs {
		if optionSpecs[i].Option == key {
			return i, true
		}
	}
	return 0, false
}

func wrongKind(v galgo.Value, want string) error {
	return fmt.Errorf("the value has the wrong type or length: %s of %d bytes, want %s", v.Kind, len(v.Data), want)
}

func setCompression(o *TopicOptions, v galgo.Value) (bool, error) {
	var algorithm galgo.CompressionAlgorithm
	switch {
	case v.Kind == galgo.KindUint8 && len(v.Data) == 1:
		algorithm = galgo.CompressionAlgorithm(v.Data[0])
	case v.Kind == galgo.KindString && strings.EqualFold(string(v.Data), "none"):
		algorithm = galgo.CompressionNone
	case v.Kind == galgo.KindString && strings.EqualFold(string(v.Data), "gzip"):
		algorithm = galgo.CompressionGzip
	}
	if algorithm != galgo.CompressionNone && algorithm != galgo.CompressionGzip {
		return false, wrongKind(v, `"none" or "gzip", or a uint8 of 1 or 2`)
	}
	o.Compression = algorithm
	return false, nil
}

func setBool(field *bool, v galgo.Value) (bool, error) {
	text := ""
	switch {
	case v.Kind == galgo.KindString:
		text = string(v.Data)
	case v.Kind == galgo.KindBool && len(v.Data) == 1 && v.Data[0] <= 1:
		text = strconv.FormatBool(v.Data[0] == 1)
	}
	if text != "true" && text != "false" {
		return false, wrongKind(v, `a bool of 0 or 1, or "true" or "false"`)
	}
	*field = text == "true"
	return false, nil
}

func setMessagesRequired(o *TopicOptions, v galgo.Value) (bool, error) {
	n, err := counted(v)
	if err != nil {
		return false, err
	}
	if n < galgo.MessagesRequiredToSaveMin || n > galgo.MessagesRequiredToSaveMax {
		return false, fmt.Errorf("%d messages, want %d..%d", n, galgo.MessagesRequiredToSaveMin, galgo.MessagesRequiredToSaveMax)
	}
	o.MessagesRequiredToSave = uint32(n)
	return false, nil
}

// counted reads a uint32 value, or a string of digits.
func counted(v galgo.Value) (uint64, error) {
	switch v.Kind {
	case galgo.KindUint32:
		return v.Uint64()
	case galgo.KindString:
		return strconv.ParseUint(string(v.Data), 10, 32)
	}
	return 0, wrongKind(v, "a uint32 or digits")
}

// sized reads a uint64 value, or a string value with parse.
func sized(v galgo.Value, parse func(string) (uint64, error)) (uint64, error) {
	switch v.Kind {
	case galgo.KindUint64:
		return v.Uint64()
	case galgo.KindString:
		return parse(string(v.Data))
	}
	return 0, wrongKind(v, "a uint64 or text")
}

func setMessageExpiry(o *TopicOptions, v galgo.Value) (bool, error) {
	n, err := sized(v, ParseExpiry)
	if err != nil || n == galgo.ServerDefault {
		return n == galgo.ServerDefault, err
	}
	o.expiry = n
	return false, nil
}

func setMaxTopicSize(o *TopicOptions, v galgo.Value) (bool, error) {
	n, err := sized(v, ParseTopicSize)
	if err != nil || n == galgo.ServerDefault {
		return n == galgo.ServerDefault, err
	}
	o.topicSize = n
	return false, nil
}

func setSegmentSize(o *TopicOptions, v galgo.Value) (bool, error) {
	n, err := sized(v, galgo.ParseByteSize)
	if err != nil || n == galgo.ServerDefault {
		return n == galgo.ServerDefault, err
	}
	if n < galgo.SegmentSizeMin || n > galgo.SegmentSizeMax || n%galgo.SegmentSizeUnit != 0 {
		return false, fmt.Errorf("%d bytes, want a multiple of %d from %d to %d", n, galgo.SegmentSizeUnit, galgo.SegmentSizeMin, galgo.SegmentSizeMax)
	}
	o.SegmentSize = n
	return false, nil
}

func setSizeOfMessagesRequired(o *TopicOptions, v galgo.Value) (bool, error) {
	n, err := sized(v, galgo.ParseByteSize)
	if err != nil || n == galgo.ServerDefault {
		return n == galgo.ServerDefault, err
	}
	if n > galgo.SizeOfMessagesRequiredToSaveMax {
		return false, fmt.Errorf("%d bytes, want at most %d", n, galgo.SizeOfMessagesRequiredToSaveMax)
	}
	o.SizeOfMessagesRequiredToSave = n
	return false, nil
}

// ParseExpiry parses a message expiry: a duration, or a keyword for never or for the server's
// default. The result is in µs.
func ParseExpiry(text string) (µs uint64, err error) {
	switch strings.ToLower(text) {
	case "never_expire", "unlimited", "none":
		return galgo.Never, nil
	case "server_default", "default":
		return galgo.ServerDefault, nil
	}
	return galgo.ParseDuration(text)
}

// ParseTopicSize parses a maximum topic size: a byte size, or a keyword for no limit or for the
// server's default. The result is in bytes.
func ParseTopicSize(text string) (bytes uint64, err error) {
	switch strings.ToLower(text) {
	case "unlimited":
		return galgo.Never, nil
	case "server_default":
		return galgo.ServerDefault, nil
	}
	return galgo.ParseByteSize(text)
}
