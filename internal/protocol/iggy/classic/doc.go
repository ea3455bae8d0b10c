// Package classic is the server's half of the codec that Apache Iggy's clients used before protocol
// 0.11, with servers 0.5 to 0.8. A request starts with a length and a command, a response with a
// status and a length. The package does no I/O. Package wire has the parts that both dialects share.
//
//	connection   IsRequest, with its first four bytes
//	request      DecodeRequestHeader -> Detector.Observe -> Decode…Request(generation, body)
//	response     AppendReply, AppendPoll or AppendError(StatusOf(code))
//
// A client matches responses to requests only by order, so each request gets exactly one response,
// in order, and nothing is sent unsolicited.
//
// There are three generations of layouts, which differ in the message format and in whether ids
// start at 0 or 1. The types of this package always hold galgo's values.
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
// Decoders ignore trailing bytes, which some clients send. Returned byte slices alias the input. A
// length is checked against the available bytes before anything is allocated for it. An error wraps
// codec.ErrUndecodable and carries CodeInvalidCommand.
package classic
