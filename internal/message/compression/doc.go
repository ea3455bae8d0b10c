// Package compression compresses and decompresses the batches that are stored compressed, with the four codecs of
// Kafka's clients.
//
// A batch is compressed at most once, by its producer or by the node that receives it, and replicas store those bytes.
// The output of a compressor is therefore not part of any format, and may change with its library.
package compression
