package vsr

import (
	"fmt"
	"slices"
)

// transferStage is the progress of a checkpoint transfer to this replica.
type transferStage uint8

const (
	transferIdle       transferStage = iota
	transferRequesting               // waiting for an offer
	transferFetching                 // chunk by chunk
	transferInstalling               // the host replaces state and log
)

// transfer is the state of fetching a checkpoint from another replica, like Raft's InstallSnapshot
// but driven by the receiver.
type transfer struct {
	stage   transferStage
	source  uint8
	offer   Offer
	stored  uint64 // bytes that the host has stored
	known   bool   // the host has reported how many
	writing bool   // the host is storing a chunk
	reset   bool   // the log restarts after the checkpoint
	idle    int    // ticks since the last progress or request
	rounds  int    // consecutive requests without progress
}

// TransferAction is a step of a checkpoint transfer that the host performs.
type TransferAction uint8

const (
	// TransferOffer: offer replica To a checkpoint above Offer.Op, and create one if the newest is
	// too old. The host then calls Offered. With NoSum, the offer needs no Sum.
	TransferOffer TransferAction = iota + 1
	// TransferRead: read Length bytes of Offer at Offset for replica To. The host then calls
	// ChunkRead.
	TransferRead
	// TransferBegin: prepare a staging area for Offer. The host then calls TransferStored with the
	// number of bytes that an earlier attempt has left there. A host may instead fetch the bytes
	// from replica To by itself. It then calls TransferStored once it has them all, or
	// TransferFailed.
	TransferBegin
	// TransferWrite: write Data at Offset to the staging area. The host then calls TransferStored.
	TransferWrite
	// TransferInstall: verify the staged checkpoint against Offer.Sum and make it the state. With
	// Reset the log restarts after Offer.Op; otherwise the ops above it stay. The host calls
	// TransferDone when the result is durable.
	TransferInstall
	// TransferAbandon: the transfer has ended. A later transfer may reuse the staged bytes.
	TransferAbandon
)

// Transfer is one step of a checkpoint transfer for the host to perform.
type Transfer struct {
	Action TransferAction
	To     uint8
	Offer  Offer
	Offset uint64
	Length uint32
	Data   []byte
	Reset  bool
	NoSum  bool
}

// noSum is the Identity of a request_offer whose sender verifies each batch of the checkpoint, and
// ignores Offer.Sum. The source then need not read the whole checkpoint before it offers it. Earlier
// releases send zero, and ignore the field.
var noSum = Identity{1}

// Transfer returns the ticks without progress after which a transfer is abandoned.
func (t Timing) Transfer() int { return t.complete().TransferRounds * t.Repair() }

// transferring reports whether a checkpoint is being fetched. Log and state may be inconsistent
// during that time, so the replica does not acknowledge, serves no repairs, and votes "unknown" for
// every op.
func (c *Core) transferring() bool { return c.transfer.stage != transferIdle }

// Transferring reports whether the replica is fetching a checkpoint from another replica.
func (c *Core) Transferring() bool { return c.transferring() }

func (c *Core) beginTransfer(source uint8) {
	if c.transferring() || c.leads() || source == c.node() {
		return
	}
	c.transfer = transfer{stage: transferRequesting, source: source}
	c.sendTransferRequest()
}

// sendTransferRequest sends or resends the next request of the transfer.
func (c *Core) sendTransferRequest() {
	t := &c.transfer
	t.idle = 0
	switch {
	case t.stage == transferRequesting:
		m := Message{Kind: MessageRequestOffer, To: t.source, Op: c.log.base}
		if c.cfg.Group != MetadataGroup {
			m.Identity = noSum
		}
		c.send(&m)
	case t.stage == transferFetching && t.known && !t.writing && t.stored < t.offer.Size:
		length := min(t.offer.Size-t.stored, ChunkMax)
		c.send(&Message{Kind: MessageRequestChunk, To: t.source, Length: uint32(length), Rest: &Rest{Offset: t.stored, Offer: t.offer}})
	}
}

// tickTransfer retries a request, and abandons the transfer if the source does not respond.
func (c *Core) tickTransfer() {
	c.tryInstall()
	t := &c.transfer
	if !c.transferring() || t.stage == transferInstalling || t.writing || t.stage == transferFetching && !t.known {
		return
	}
	t.idle++
	if t.idle < c.timing.RepairTicks {
		return
	}
	t.rounds++
	if t.rounds >= c.timing.TransferRounds {
		c.abandonTransfer()
		return
	}
	c.sendTransferRequest()
}

// abandonTransfer gives up the checkpoint transfer and resumes log repair from another replica.
func (c *Core) abandonTransfer() {
	if c.transfer.stage >= transferFetching {
		c.out.Transfer = append(c.out.Transfer, Transfer{Action: TransferAbandon, Offer: c.transfer.offer})
	}
	c.transfer = transfer{}
	if c.target != nil {
		c.target.nextSource(c)
	}
	c.appendFetched() // these bodies arrived during the transfer and will not be resent
	c.finishInstall() // the log of the view may be complete, and no other event would check
	c.advance()
}

// onRequestOffer requests a checkpoint from the host. Applied ops are committed, so a replica can
// offer one in every status.
func (c *Core) onRequestOffer(m *Message) {
	if c.transferring() || c.log.base <= m.Op || c.transferReads >= readsMax {
		return
	}
	c.transferReads++
	c.out.Transfer = append(c.out.Transfer, Transfer{Action: TransferOffer, To: m.From, Offer: Offer{Op: m.Op}, NoSum: m.Identity == noSum})
}

// Offered completes a TransferOffer. The zero offer means that there is no checkpoint.
func (c *Core) Offered(to uint8, o Offer) {
	c.transferReads--
	c.send(&Message{Kind: MessageOffer, To: to, Rest: &Rest{Offer: o}})
}

// onOffer accepts a checkpoint that is ahead of this replica and does not contradict the log that
// it is repairing towards.
func (c *Core) onOffer(m *Message) {
	t := &c.transfer
	if t.stage != transferRequesting || m.From != t.source {
		return
	}
	if m.Offer.Op <= c.log.base || c.contradicts(m.Offer) {
		c.abandonTransfer()
		return
	}
	t.stage, t.offer, t.idle, t.rounds = transferFetching, m.Offer, 0, 0
	c.out.Transfer = append(c.out.Transfer, Transfer{Action: TransferBegin, To: m.From, Offer: m.Offer})
}

// contradicts reports whether the repair target has a different prepare at the checkpoint's op.
// Either the target or the checkpoint is then stale.
func (c *Core) contradicts(o Offer) bool {
	if c.target == nil {
		return false
	}
	id, known := c.target.identityAt(o.Op)
	return known && id != o.Identity
}

// chunkRequest identifies a TransferRead.
type chunkRequest struct {
	to     uint8
	offer  Offer
	offset uint64
	length uint32
}

// onRequestChunk requests a chunk of a checkpoint from the host. As in read, one response serves a request and its repetitions.
func (c *Core) onRequestChunk(m *Message) {
	if m.Length == 0 || m.Length > ChunkMax || m.Offset > m.Offer.Size || uint64(m.Length) > m.Offer.Size-m.Offset || c.transferReads >= readsMax {
		return
	}
	request := chunkRequest{m.From, m.Offer, m.Offset, m.Length}
	if slices.Contains(c.readingChunks, request) {
		return
	}
	c.readingChunks = append(c.readingChunks, request)
	c.transferReads++
	c.out.Transfer = append(c.out.Transfer, Transfer{Action: TransferRead, To: m.From, Offer: m.Offer, Offset: m.Offset, Length: m.Length})
}

// ChunkRead completes a TransferRead. Empty data means that the checkpoint no longer exists.
func (c *Core) ChunkRead(r Transfer, data []byte) {
	c.transferReads--
	request := chunkRequest{r.To, r.Offer, r.Offset, r.Length}
	if c.readingChunks = slices.DeleteFunc(c.readingChunks, func(o chunkRequest) bool { return o == request }); len(c.readingChunks) == 0 {
		c.readingChunks = nil // an idle group must not keep the memory
	}
	if len(data) > int(r.Length) {
		panic(fmt.Sprintf("vsr: bug: group %d: chunk of %d bytes, %d were requested", c.cfg.Group, len(data), r.Length))
	}
	c.send(&Message{Kind: MessageChunk, To: r.To, Rest: &Rest{Offset: r.Offset, Offer: r.Offer, Data: data}})
}

// onChunk accepts only the next chunk in order.
func (c *Core) onChunk(m *Message) {
	t := &c.transfer
	if t.stage != transferFetching || m.From != t.source || m.Offer != t.offer || !t.known || t.writing || m.Offset != t.stored {
		return
	}
	if len(m.Data) == 0 {
		c.abandonTransfer()
		return
	}
	if uint64(len(m.Data)) > t.offer.Size-t.stored {
		return
	}
	t.writing, t.idle, t.rounds = true, 0, 0
	c.out.Transfer = append(c.out.Transfer, Transfer{Action: TransferWrite, Offer: t.offer, Offset: m.Offset, Data: m.Data})
}

// TransferStored reports how many bytes of the checkpoint the host has stored.
func (c *Core) TransferStored(o Offer, stored uint64) {
	t := &c.transfer
	if t.stage != transferFetching || o != t.offer {
		return
	}
	if stored > t.offer.Size || stored < t.stored {
		panic(fmt.Sprintf("vsr: bug: group %d: %d bytes of the checkpoint are stored, %d before, it has %d: the count shrank or exceeds the size", c.cfg.Group, stored, t.stored, t.offer.Size))
	}
	t.stored, t.known, t.writing = stored, true, false
	if t.stored < t.offer.Size {
		c.sendTransferRequest()
		return
	}
	c.tryInstall()
}

// TransferFailed reports that the host cannot fetch the checkpoint from its source.
func (c *Core) TransferFailed(o Offer) {
	if c.transfer.stage == transferFetching && o == c.transfer.offer {
		c.abandonTransfer()
	}
}

// tryInstall makes the host install a completely fetched checkpoint, once the host has applied all
// ops that were handed out.
func (c *Core) tryInstall() {
	t := &c.transfer
	if t.stage != transferFetching || !t.known || t.stored < t.offer.Size || c.commitOut > c.log.base {
		return
	}
	if t.offer.Op <= c.log.base || c.contradicts(t.offer) {
		c.abandonTransfer()
		return
	}
	id, here := c.log.identity(t.offer.Op)
	t.reset = !here || id != t.offer.Identity
	if e := c.log.entry(t.offer.Op); !t.reset && e.appending {
		return // a crash would leave a log that ends below its checkpoint; the next tick retries
	}
	t.stage = transferInstalling
	c.out.Transfer = append(c.out.Transfer, Transfer{Action: TransferInstall, Offer: t.offer, Reset: t.reset})
}

// TransferDone completes a TransferInstall. If ok, the checkpoint is now the durable state.
// Otherwise it was unusable, and nothing has changed.
func (c *Core) TransferDone(o Offer, ok bool) {
	t := c.transfer
	if t.stage != transferInstalling || o != t.offer {
		panic(fmt.Sprintf("vsr: bug: group %d: install of checkpoint %d done in stage %d of checkpoint %d", c.cfg.Group, o.Op, t.stage, t.offer.Op))
	}
	c.transfer = transfer{}
	if ok {
		c.installed(t)
		c.enterEpoch(true)
	} else if c.target != nil {
		c.target.nextSource(c)
	}
	c.meetTarget()
	c.appendFetched()
	c.finishInstall()
	c.requestMissing()
	c.ack()
	c.advance()
}

// installed makes the checkpoint the new base of the log. The ops above it stay, unless the
// transfer resets the log.
func (c *Core) installed(t transfer) {
	if c.contradicts(t.offer) {
		c.target = nil
	}
	if c.target != nil {
		c.target.waiting = 0 // the request that led to the transfer needs no response any more
	}
	if t.reset {
		c.out.Append, c.out.Truncate = nil, nil
		c.log.reset(t.offer)
		c.verified = c.log.base
		if c.target != nil && c.target.below > t.offer.Op {
			c.target.joined = false // its common op was in the discarded log
		}
	} else {
		c.log.held = max(c.log.held, t.offer.Op)
		c.log.applied(t.offer.Op)
	}
	c.clocks.probe = 0 // the log of the view may have to be requested again, and the group moves on meanwhile
	c.forgetHoles()
	c.commitOut = c.log.base
	c.commitMax = max(c.commitMax, c.log.base)
	c.verified = max(c.verified, c.log.base)
	c.checkpoint = max(c.checkpoint, c.log.base)
}
