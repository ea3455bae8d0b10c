package broker

import (
	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// topicCodec returns the codec that a topic asks for, given that of a batch. The config compression.type overrides the producer,
// and the option compression_algorithm applies to uncompressed batches.
func topicCodec(t *metadata.Topic, produced compression.Codec) (_ compression.Codec, asks bool) {
	switch configured, set := compression.Named(t.Options.Configs.Get(schema.ConfigCompression)); {
	case set:
		return configured, true
	case produced == compression.None && t.Options.Compression == galgo.CompressionGzip:
		return compression.Gzip, true
	}
	return produced, false
}

// StoredCodec returns the codec, as clients see it, with which a topic stores a batch that its producer has compressed with the given one.
func StoredCodec(t *metadata.Topic, produced compression.Codec) compression.Codec {
	codec, _ := topicCodec(t, produced)
	return codec
}

// compress replaces the records of a batch by their compressed form, if that is smaller.
func (b *Broker) compress(sent *Batch) {
	var stored batch.Batch
	if sent.To.codec == compression.None {
		stored = b.CompressAtEntry(sent.To.group, sent.Records)
	} else {
		stored = b.compression.Compress(sent.Records, sent.To.codec)
		b.noteNewestTime(stored, sent.Records)
	}
	if len(stored) < len(sent.Records) {
		sent.Records, sent.Borrowed, sent.Memory = stored, false, nil
	}
}

// CompressAtEntry returns a batch from a producer or a mirror as its partition should store it, which may be the same. Readers
// see no difference. It leaves the batches of a topic alone that asks for a codec, or for none.
func (b *Broker) CompressAtEntry(group uint64, sent batch.Batch) batch.Batch {
	if !compression.SuitsEntry(sent) || b.options.StoresAsSent {
		return sent
	}
	view := b.backend.View()
	p, exists := view.PartitionOf(group)
	if !exists || !view.Level().Has(schema.EntryCompression) {
		return sent
	}
	t, exists := view.TopicOf(p)
	if !exists {
		return sent
	}
	_, asks := topicCodec(t, compression.None)
	if asks {
		return sent
	}
	stored := b.compression.CompressAtEntry(sent, group)
	b.noteNewestTime(stored, sent)
	return stored
}

// noteNewestTime spares each replica the decompression of a batch for its index.
func (b *Broker) noteNewestTime(compressed, plain batch.Batch) {
	if b.backend.View().Level().Has(schema.IndexedTimes) {
		compression.NoteNewestTime(compressed, plain)
	}
}

// Compression returns the pool with which the node compresses and decompresses.
func (b *Broker) Compression() *compression.Pool { return b.compression }
