package kafka

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker/limits"
	"galgo/internal/protocol/transport"
	"galgo/internal/sys/buffer"
)

const (
	lengthSize = 4
	startSize  = 8  // length, key and version
	headerMin  = 10 // key, version, correlation, length of the client id

	unauthenticatedFrameMax = 16 << 10 // before authentication
	plainFrameMax           = 2 << 20  // of all requests but Produce
	smallFrame              = 1 << 10  // reserves no memory, so that heartbeats never wait behind Produce requests
)

// fault is a protocol violation by a client. The protocol has no response for it, so it is logged.
type fault struct{ error }

func faultf(format string, args ...any) error { return fault{fmt.Errorf(format, args...)} }

// read reads a request whose first byte has arrived.
func (c *connection) read(ctx context.Context) (*request, error) {
	if !c.hasWholeFrame() {
		c.socket.SetReadDeadline(time.Now().Add(frameTime))
		defer c.socket.SetReadDeadline(time.Time{})
	}
	a, size, err := c.readStart()
	if err != nil {
		return nil, err
	}
	var r *request
	switch kmsg.Key(a.key) {
	case kmsg.Produce:
		r = newProduction()
	case kmsg.OffsetCommit:
		r = c.newCommitting(size)
	default:
		r = new(request)
	}
	r.ctx, r.server, r.link, r.api, r.bare = ctx, c.server, c, a, c.login.step == stepBareToken
	if err := c.readRest(r, size); err != nil {
		r.cleanUp()
		return nil, err
	}
	return r, nil
}

// hasWholeFrame reports whether the next request can be read without waiting, and so needs no deadline.
func (c *connection) hasWholeFrame() bool {
	b, _ := c.in.Peek(c.in.Buffered())
	return len(b) >= startSize && int64(binary.BigEndian.Uint32(b)) <= int64(len(b)-lengthSize)
}

func (c *connection) readRest(r *request, size int) error {
	if size > unauthenticatedFrameMax && c.login.expectsToken(r.api.key) {
		return readLargeToken(c, r, size)
	}
	if err := c.awaitQuotas(r, size); err != nil {
		return err
	}
	if most, _ := c.frameMax(r.api.key); size > most {
		return readOversized(c, r, size)
	}
	if err := c.reserveFrame(r, size); err != nil {
		return err
	}
	frame := r.newFrame(size)
	if err := c.fill(frame, r.reserved.shared); err != nil {
		return err
	}
	settle, err := c.reserveDecoded(r, size)
	if err != nil {
		return err
	}
	defer r.quotas.endWork(r.quotas.beginWork())
	entries, err := r.decode(frame)
	if err != nil {
		return faultf("%s version %d of client %.100q: %w", kmsg.NameForKey(r.api.key), r.version, r.clientID, err)
	}
	settle(entries)
	return nil
}

// fill reads a frame for which the request has reserved held bytes of Server.requestMemory.
func (c *connection) fill(frame []byte, held int64) error {
	if c.in.Buffered() < len(frame) {
		c.socket.SetReadDeadline(time.Now().Add(frameTime)) // The wait for quotas and memory is not the client's.
		if held > 0 {
			return c.stalls.reading.ReadFull(c.in, frame, held)
		}
	}
	_, err := io.ReadFull(c.in, frame)
	return err
}

// readStart reads and checks the API key and size of a request, before any memory is reserved for
// it.
func (c *connection) readStart() (a *api, size int, err error) {
	start, err := c.in.Peek(startSize)
	if err != nil {
		return nil, 0, err
	}
	size, key := int(int32(binary.BigEndian.Uint32(start))), int16(binary.BigEndian.Uint16(start[lengthSize:]))
	least := headerMin
	if c.login.step == stepBareToken {
		key, least = kmsg.SASLAuthenticate.Int16(), 0
	}
	if key >= 0 && int(key) < len(c.server.apis) {
		a = c.server.apis[key]
	}
	most, why := c.frameMax(key)
	unreadable := size > most && (key != kmsg.Produce.Int16() || size > oversizedMax || most == unauthenticatedFrameMax) // see readOversized
	switch {
	case transport.IsHTTPOrTLS(start) || size < least || unreadable && !c.login.sentRequest || a == nil && kmsg.RequestForKey(key) == nil:
		return nil, 0, fault{wrongProtocol(start)}
	case a == nil:
		return nil, 0, faultf("the client sent %s, which ApiVersions does not list", kmsg.NameForKey(key))
	case unreadable:
		return nil, 0, faultf("%s has %d bytes, and may have %d %s", kmsg.NameForKey(key), size, most, why)
	}
	c.login.sentRequest = true
	_, err = c.in.Discard(lengthSize)
	return a, size, err
}

func (c *connection) frameMax(key int16) (_ int, why string) {
	switch {
	case c.login.expectsToken(key):
		return tokenFrameMax, "with its token: have the issuer leave out claims, such as groups"
	case c.login.session == nil && c.needsSASL():
		return unauthenticatedFrameMax, "without a login: " + signInAdvice
	case key == kmsg.Produce.Int16():
		return c.server.cfg.ProduceRequestLimit().Bytes, "by message_bus.max_message_size and the memory of the node"
	}
	return plainFrameMax, "at most: split it into smaller requests"
}

func wrongProtocol(start []byte) error {
	e := &transport.WrongProtocolError{Sent: transport.DescribeProtocol(start), Hint: "this port speaks Kafka's protocol, clients of galgo and Apache Iggy use tcp.address"}
	switch e.Sent {
	case transport.ProtocolHTTP:
		e.Hint = "HTTP is served at http.address"
	case transport.ProtocolTLS:
		e.Hint = "turn TLS off in the client, or set kafka.tls.enabled"
	}
	return e
}

// isFree reports whether a request needs no memory reservation. Unauthenticated clients reserve
// none, so that they cannot make others wait.
func (c *connection) isFree(size int) bool {
	return size <= smallFrame || c.login.session == nil && size <= unauthenticatedFrameMax
}

// frameReservation is the memory for the bytes of a request: of connection.held, and of Server.requestMemory.
type frameReservation struct{ own, shared int64 }

// reserveFrame waits for memory for the bytes of a request.
func (c *connection) reserveFrame(r *request, size int) error {
	if c.isFree(size) {
		return nil
	}
	if r.production != nil {
		size = frameMemory(size)
	}
	s := c.server
	own, shared := min(int64(size), int64(s.cfg.Limits.BytesPerConnection)), min(int64(size), s.reservationMax)
	if err := c.held.Acquire(r.ctx, own); err != nil {
		return err
	}
	if err := s.requestMemory.Acquire(r.ctx, shared); err != nil {
		return err
	}
	c.stalls.requestMemory.Add(shared)
	r.reserved = frameReservation{own, shared}
	return nil
}

func (f frameReservation) release(c *connection) {
	if f.shared > 0 {
		c.held.Release(f.own)
		c.stalls.requestMemory.Add(-f.shared)
		c.server.requestMemory.Release(f.shared)
	}
}

// reserveDecoded waits for the maximum memory that the decoded request can take. It runs after the last byte has
// arrived, so that a stalled client holds no such memory. settle releases the excess.
func (c *connection) reserveDecoded(r *request, size int) (settle func(entries int), err error) {
	s := c.server
	growth := decodedMax(r.api.key, size) - int64(size)
	if growth == 0 || c.isFree(size) {
		return func(int) {}, nil
	}
	taken := min(growth, s.reservationMax)
	if err := s.decodedMemory.Acquire(r.ctx, taken); err != nil {
		return nil, err
	}
	c.stalls.decodedMemory.Add(taken)
	release := func(n int64) {
		taken -= n
		c.stalls.decodedMemory.Add(-n)
		s.decodedMemory.Release(n)
	}
	r.afterwards(func() { release(taken) })
	return func(entries int) { release(max(0, taken-int64(size+entries*entrySize))) }, nil
}

// decode reads header and body, and returns how many entries the lists of the body have.
func (r *request) decode(frame []byte) (entries int, err error) {
	if r.bare {
		r.body = &kmsg.SASLAuthenticateRequest{SASLAuthBytes: frame}
		return 0, nil
	}
	b := kbin.Reader{Src: frame}
	if key := b.Int16(); r.body == nil {
		r.body = kmsg.RequestForKey(key)
	}
	r.version, r.correlation = b.Int16(), b.Int32()
	if id := b.Span(max(int(b.Int16()), 0)); string(id) != r.link.clientID {
		r.link.clientID = string(id)
	}
	r.clientID = r.link.clientID
	switch {
	case r.version > r.api.newest && r.api.key == kmsg.ApiVersions.Int16():
		return 0, nil
	case r.version < r.api.oldest || r.version > r.api.newest:
		return 0, fmt.Errorf("versions %d to %d are supported; if the client has a setting for Kafka's version, set it to 2.8.0", r.api.oldest, r.api.newest)
	}
	r.body.SetVersion(r.version)
	if r.body.IsFlexible() {
		for tags := b.Uvarint(); tags > 0 && b.Ok(); tags-- { // kmsg.SkipTags would move b to the heap.
			b.Uvarint()
			b.Span(int(b.Uvarint()))
		}
	}
	if err := b.Complete(); err != nil {
		return 0, errCutShort
	}
	return decodeBody(r.body, b.Src)
}

var responseBuffers = sync.Pool{New: func() any { return new([]byte) }}

// pooledMax is the size of the largest buffer that is reused.
const pooledMax = 16 << 20

func (c *connection) write(r *request, response kmsg.Response) error {
	buffer := responseBuffers.Get().(*[]byte)
	r.quotas.setThrottleTime(response)
	began := r.quotas.beginWork()
	*buffer = r.encode((*buffer)[:0], response)
	r.quotas.endWork(began)
	if *buffer == nil {
		return faultf("the response to %s has a string that is too long for the protocol", kmsg.NameForKey(r.api.key))
	}
	frame := *buffer
	if len(frame) < cap(frame)/4 && cap(frame) > limits.WritePiece {
		// A client that does not read must not keep a buffer that is much larger than what it is charged for.
		frame = slices.Clone(frame)
		recycleResponseBuffer(buffer)
	} else {
		defer recycleResponseBuffer(buffer)
	}
	if r.encoded != nil {
		pieces, held := r.encoded(frame)
		return c.writeFrame(r, pieces, held)
	}
	if n := transport.TryWrite(c.socket, frame); n < len(frame) { // Only a write that waits needs a deadline, and can stall.
		return c.writeFrame(r, net.Buffers{frame[n:]}, cap(frame))
	}
	return nil
}

func recycleResponseBuffer(buffer *[]byte) {
	if cap(*buffer) <= pooledMax {
		responseBuffers.Put(buffer)
	}
}

// writeFrame leaves an oversize response in request.spooled, if it can.
func (c *connection) writeFrame(r *request, pieces net.Buffers, held int) error {
	if buffer.IsOversize(held) {
		r.spooled = c.conn.SpoolWhole(r.session, pieces...)
	}
	if r.spooled != nil {
		return nil
	}
	c.socket.SetWriteDeadline(time.Now().Add(frameTime))
	c.stalls.begin(held)
	defer c.stalls.end(held)
	defer c.conn.Hold(held, c.Close).End()
	for left := totalSize(pieces); left > 0; {
		n, rest, err := c.writeSome(pieces, left)
		if err != nil {
			return err
		}
		c.stalls.moved(n)
		pieces, left = rest, left-n
	}
	return nil
}

// writeSome writes all that the socket takes at once, which costs far less than the same in parts. If that is nothing, it
// waits for the client to take a part that is small enough to show whether the client stalls.
func (c *connection) writeSome(pieces net.Buffers, size int) (n int, rest net.Buffers, _ error) {
	n = transport.TryWritePieces(c.socket, pieces)
	if n > 0 {
		_, rest = cutPieces(pieces, n)
		return n, rest, nil
	}
	n = min(size, limits.WritePiece)
	first, rest := cutPieces(pieces, n)
	return n, rest, c.socket.WriteFrames(&first)
}

// cutPieces divides pieces after n bytes, which they must have.
func cutPieces(pieces net.Buffers, n int) (first, rest net.Buffers) {
	i := 0
	for ; n > len(pieces[i]); i++ {
		n -= len(pieces[i])
	}
	first = append(pieces[:i:i], pieces[i][:n])
	pieces[i] = pieces[i][n:]
	return first, pieces[i:]
}

func totalSize(pieces net.Buffers) (n int) {
	for _, piece := range pieces {
		n += len(piece)
	}
	return n
}

// encode writes a response frame into an empty buffer. It returns nil if a field is longer than the
// protocol allows.
func (r *request) encode(b []byte, response kmsg.Response) []byte {
	if r.bare {
		return kbin.AppendBytes(b, response.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes)
	}
	b = kbin.AppendInt32(kbin.AppendInt32(b, 0), r.correlation)
	response.SetVersion(r.version)
	if response.IsFlexible() && r.api.key != kmsg.ApiVersions.Int16() {
		b = append(b, 0) // no tags
	}
	b = response.AppendTo(b)
	if b == nil {
		return nil
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-lengthSize))
	return b
}
