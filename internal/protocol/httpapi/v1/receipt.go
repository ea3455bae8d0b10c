package v1

import (
	"encoding/base64"
	"hash/crc32"
)

// receipt is all that any node needs to acknowledge a message. Clients get it in base64 for URLs.
//
//	off  size  field
//	  0     1  version    1
//	  1     4  partition
//	  5     8  epoch
//	 13     8  holder
//	 21     8  offset
//	 29     4  lease      ms, which a renewal repeats
//	 33     4  checksum   CRC-32, so that a damaged receipt does not accept another message
type receipt struct {
	partition             uint32
	epoch, holder, offset uint64
	lease                 uint32
}

const receiptVersion, receiptSize = 1, 37

// append uses the room after the text for the bytes, which saves an allocation.
func (c receipt) append(b []byte) []byte {
	at, length := len(b), base64.RawURLEncoding.EncodedLen(receiptSize)
	b = append(b, make([]byte, length+receiptSize)...)[:at+length]
	raw := le.AppendUint32(append(b[len(b):], receiptVersion), c.partition)
	raw = le.AppendUint32(le.AppendUint64(le.AppendUint64(le.AppendUint64(raw, c.epoch), c.holder), c.offset), c.lease)
	base64.RawURLEncoding.Encode(b[at:], le.AppendUint32(raw, crc32.ChecksumIEEE(raw)))
	return b
}

func parseReceipt(text string) (c receipt, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) != receiptSize {
		return c, false
	}
	c = receipt{le.Uint32(b[1:]), le.Uint64(b[5:]), le.Uint64(b[13:]), le.Uint64(b[21:]), le.Uint32(b[29:])}
	return c, c.offset < 1<<63 && string(c.append(nil)) == text
}
