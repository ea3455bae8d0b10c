// Package classic is the server's half of the codec that the clients of Apache Iggy spoke before
// protocol 0.11, with servers 0.5 to 0.8: a length and a command in a request, a status and a
// length in the answer. It is pure: bytes in, values out, and back. internal/protocol/iggy/wire is the codec
// of the present dialect, and has what both share.
//
//	connection  IsRequest, with its first four bytes
//	request     DecodeRequestHeader -> Detector.Observe -> Decode…Request(generation, body)
//	answer      AppendReply, AppendPoll or AppendError(StatusOf(code))
//
// A client knows its requests only by their order, so each gets exactly one answer, in that
// order, and nothing is sent unasked.
//
// There were three generations of layouts, which differ in messages and in how ids are counted.
// Requests and replies have the values of galgo, whatever the client speaks.
//
//	command                              request                        reply, if any
//	ping, logout                         -                              -
//	CommandLogin                         DecodeLoginRequest             LoggedIn
//	CommandLoginWithToken                DecodeTokenLoginRequest        LoggedIn
//	stats                                -                              Stats
//	snapshot                             DecodeSnapshotRequest          Archive
//	cluster.metadata                     -                              ClusterMetadata
//	me                                   -                              ClientDetails
//	client.get                           DecodeClientRequest            ClientDetails
//	client.list                          -                              Clients
//	user.get                             DecodeUserRequest              UserDetails
//	user.list                            -                              Users
//	user.create                          DecodeCreateUserRequest        UserDetails
//	user.update                          DecodeUpdateUserRequest        -
//	user.delete                          DecodeUserRequest              -
//	user.permissions                     DecodeUpdatePermissionsRequest -
//	user.password                        DecodeChangePasswordRequest    -
//	personal_access_token.list           -                              Tokens
//	personal_access_token.create         DecodeCreateTokenRequest       CreatedToken
//	personal_access_token.delete         DecodeDeleteTokenRequest       -
//	stream.get                           DecodeStreamRequest            StreamDetails
//	stream.list                          -                              Streams
//	stream.create                        DecodeCreateStreamRequest      StreamDetails
//	stream.update                        DecodeUpdateStreamRequest      -
//	stream.delete, purge                 DecodeStreamRequest            -
//	topic.get                            DecodeTopicRequest             TopicDetails
//	topic.list                           DecodeStreamRequest            Topics
//	topic.create                         DecodeCreateTopicRequest       TopicDetails
//	topic.update                         DecodeUpdateTopicRequest       -
//	topic.delete, purge                  DecodeTopicRequest             -
//	partition.create, delete             DecodePartitionsRequest        -
//	segment.delete                       DecodeDeleteSegmentsRequest    -
//	message.poll                         DecodePollRequest              AppendPoll
//	message.send                         DecodeSendRequest              -
//	message.flush_unsaved_buffer         DecodeFlushRequest             -
//	consumer_offset.get                  DecodeOffsetRequest            ConsumerOffset
//	consumer_offset.store                DecodeStoreOffsetRequest       -
//	consumer_offset.delete               DecodeOffsetRequest            -
//	consumer_group.get                   DecodeGroupRequest             GroupDetails
//	consumer_group.list                  DecodeTopicRequest             Groups
//	consumer_group.create                DecodeCreateGroupRequest       GroupDetails
//	consumer_group.delete, join, leave   DecodeGroupRequest             -
//
// Decoders ignore bytes behind the last field, as some clients send them. Byte slices that they
// return alias their input. Nothing is allocated by a length that was not compared with the
// bytes that are there. An error wraps codec.ErrUndecodable and carries CodeInvalidCommand.
//
// Where things are:
//
//	frame.go status.go               what leads requests and answers, and the numbers of errors
//	generation.go detector.go        what differs between clients, and how to tell them apart
//	request_*.go reply_*.go          bodies, by subject
//	send.go poll.go user_headers.go  messages, from and to the batches that are stored
//	reader.go                        reading fields
package classic
