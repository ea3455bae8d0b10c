package roletest

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// dialect is a version of Iggy's binary protocol. Each has handlers of its own.
type dialect int

const (
	before011 dialect = iota
	v011
	v012
)

var le = binary.LittleEndian

// conn is a connection of a user, which sends requests as they are.
type conn struct {
	w       *World
	user    *User
	dialect dialect
	socket  net.Conn

	client          galgo.ClientID
	session, number uint64
	at              wire.PartitionContext
}

const responseTimeout = 30 * time.Second

func (w *World) dial(d dialect, u *User) *conn {
	socket, err := net.Dial("tcp", w.Node.Node.Node.Addr().String())
	if err != nil {
		w.t.Fatal(err)
	}
	c := &conn{w: w, user: u, dialect: d, socket: socket}
	rand.Read(c.client[:])
	return c
}

// close logs out, because otherwise the memberships would end only after the next call has begun.
func (c *conn) close() {
	if c.session != 0 {
		c.ask(wire.CommandLogout, nil)
	}
	c.socket.Close()
}

func (c *conn) version() wire.ClientVersion {
	if c.dialect == v012 {
		return wire.ClientVersion{Protocol: wire.VersionMax, SDKName: "rust-sdk", SDKVersion: "0.12.0"}
	}
	return wire.ClientVersion{Protocol: wire.VersionCurrent, SDKName: "test-sdk", SDKVersion: "1"}
}

func (c *conn) registration() wire.RegisterRequest {
	return wire.RegisterRequest{Client: c.version(), Secret: [wire.SecretSize]byte{1}, Password: &wire.PasswordLogin{Username: c.user.Name, Password: c.user.Password}}
}

func (c *conn) login() Result {
	if c.dialect == before011 {
		body := codec.AppendBytes32(codec.AppendBytes8(codec.AppendBytes8(nil, c.user.Name), c.user.Password), "0.10.0")
		return c.ask(classic.CommandLogin, append(body, 0, 0, 0, 0))
	}
	return c.ask(wire.CommandLoginRegister, c.registration().Append(nil))
}

func (c *conn) loginWithToken(token string) Result {
	if c.dialect == before011 {
		return c.ask(classic.CommandLoginWithToken, codec.AppendBytes8(nil, token))
	}
	r := c.registration()
	r.Password, r.Token = nil, &wire.TokenLogin{Token: token}
	return c.ask(wire.CommandLoginRegisterWithToken, r.Append(nil))
}

// ask repeats a request while the node is not ready for it.
func (c *conn) ask(command wire.Command, body []byte) Result {
	deadline := time.Now().Add(responseTimeout)
	c.socket.SetDeadline(deadline)
	payload, code := c.exchange(command, body)
	for code == galgo.CodeTransientNotAccepted && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
		payload, code = c.exchange(command, body)
	}
	var envelope adminapi.Envelope[json.RawMessage]
	call := command.AdminCall()
	if code == galgo.CodeOK && call != nil && !call.Bare && json.Unmarshal(payload, &envelope) == nil {
		code = envelope.Code
	}
	if code == galgo.CodeOK && command == wire.CommandReceive {
		reply, _, _ := wire.DecodeReceiveReply(payload)
		code = reply.Code
	}
	if code == galgo.CodeOK && command == wire.CommandFetchTopics {
		sections, _, _ := wire.DecodeFetchSections(payload)
		for _, s := range sections {
			code = s.Status
		}
	}
	switch {
	case code == galgo.CodeUnauthorized, code == galgo.CodeCannotModifyRootUser:
		return Result{Refused: true, Response: string(payload)}
	case code != galgo.CodeOK:
		return Result{Failure: fmt.Sprintf("%s: %s", code.Text(), envelope.Reason)}
	case command == wire.CommandLogout:
		c.session = 0
	case command == classic.CommandLogin, command == classic.CommandLoginWithToken:
		c.session = 1
	case command.Operation() == wire.OperationRegister:
		reply, _ := wire.DecodeRegisterReply(payload)
		c.session = reply.Session
	}
	return Result{Response: string(payload)}
}

func (c *conn) exchange(command wire.Command, body []byte) ([]byte, galgo.Code) {
	if c.dialect == before011 {
		c.socket.Write(append(le.AppendUint32(le.AppendUint32(nil, uint32(4+len(body))), uint32(command)), body...)) // An error shows when reading.
		head := c.read(classic.ReplyHeaderSize)
		return c.read(le.Uint32(head[4:])), galgo.Code(le.Uint32(head))
	}
	c.send(command, body)
	head := c.read(wire.HeaderSize)
	_, payload, err := wire.ParseReply(append(head, c.read(wire.FrameSize(head)-wire.HeaderSize)...))
	code, _ := galgo.CodeOf(err)
	return payload, code
}

func (c *conn) send(command wire.Command, body []byte) {
	h := wire.RequestHeader{Client: c.client, Session: c.session, Operation: command.Operation(), Context: c.at}
	if h.Operation == wire.OperationNonReplicated {
		h.Command = command
	}
	if h.Operation != wire.OperationRegister {
		c.number++
		h.Request = c.number
	}
	if c.dialect == v012 {
		rand.Read(h.RequestChecksum[:])
	}
	c.socket.Write(h.AppendFrame(nil, body))
}

func (c *conn) read(size uint32) []byte {
	b := make([]byte, size)
	_, err := io.ReadFull(c.socket, b)
	if err != nil {
		c.w.t.Fatalf("the response to %s: %v", c.user.Name, err)
	}
	return b
}
