package wire

import "galgo/internal/message/codec"

// TransferRate is the request of cluster.transfer_rate: [u64 bytes per second]. 0 means no limit.
type TransferRate uint64

func (r TransferRate) Append(b []byte) []byte { return le.AppendUint64(b, uint64(r)) }

func DecodeTransferRate(body []byte) (TransferRate, error) {
	c := codec.NewReader("transfer rate", body)
	r := TransferRate(c.Uint64("bytes per second"))
	return r, c.End()
}
