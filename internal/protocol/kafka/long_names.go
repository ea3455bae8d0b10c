package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/longname"
	"galgo/internal/metadata"
)

// longNames has the names of a request that were too long, by their longname.Stored.
type longNames map[string]string

// shortenNames replaces the long names of a request, so that no handler meets one.
func shortenNames(q kmsg.Request) (long longNames) {
	eachRequestedName(q, func(name *string) {
		if name == nil || len(*name) <= metadata.NameMax {
			return
		}
		if long == nil {
			long = longNames{}
		}
		stored := longname.Stored(*name)
		long[stored], *name = *name, stored
	})
	return long
}

func eachRequestedName(q kmsg.Request, visit func(*string)) {
	var list []string
	switch q := q.(type) {
	case *kmsg.JoinGroupRequest:
		visit(&q.Group)
	case *kmsg.SyncGroupRequest:
		visit(&q.Group)
	case *kmsg.HeartbeatRequest:
		visit(&q.Group)
	case *kmsg.LeaveGroupRequest:
		visit(&q.Group)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		visit(&q.Group)
	case *kmsg.OffsetCommitRequest:
		visit(&q.Group)
	case *kmsg.OffsetDeleteRequest:
		visit(&q.Group)
	case *kmsg.DescribeGroupsRequest:
		list = q.Groups
	case *kmsg.ConsumerGroupDescribeRequest:
		list = q.Groups
	case *kmsg.DeleteGroupsRequest:
		list = q.Groups
	case *kmsg.OffsetFetchRequest:
		visit(&q.Group)
		for i := range q.Groups {
			visit(&q.Groups[i].Group)
		}
	case *kmsg.ShareGroupHeartbeatRequest:
		visit(&q.GroupID)
	case *kmsg.ShareFetchRequest:
		visit(q.GroupID)
	case *kmsg.ShareAcknowledgeRequest:
		visit(q.GroupID)
	case *kmsg.AlterShareGroupOffsetsRequest:
		visit(&q.GroupID)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		visit(&q.GroupID)
	case *kmsg.ShareGroupDescribeRequest:
		list = q.GroupIDs
	case *kmsg.DescribeShareGroupOffsetsRequest:
		for i := range q.Groups {
			visit(&q.Groups[i].GroupID)
		}
	case *kmsg.FindCoordinatorRequest:
		visit(&q.CoordinatorKey)
		list = q.CoordinatorKeys
	case *kmsg.ProduceRequest:
		visit(q.TransactionID)
	case *kmsg.InitProducerIDRequest:
		visit(q.TransactionalID)
	case *kmsg.AddPartitionsToTxnRequest:
		visit(&q.TransactionalID)
	case *kmsg.EndTxnRequest:
		visit(&q.TransactionalID)
	case *kmsg.AddOffsetsToTxnRequest:
		visit(&q.TransactionalID)
		visit(&q.Group)
	case *kmsg.TxnOffsetCommitRequest:
		visit(&q.TransactionalID)
		visit(&q.Group)
	case *kmsg.DescribeTransactionsRequest:
		list = q.TransactionalIDs
	}
	for i := range list {
		visit(&list[i])
	}
}

// restoreIn gives a response the names that the client has sent.
func (long longNames) restoreIn(a kmsg.Response) {
	restore := func(name *string) {
		if sent, ok := long[*name]; ok {
			*name = sent
		}
	}
	switch a := a.(type) {
	case *kmsg.DescribeGroupsResponse:
		for i := range a.Groups {
			restore(&a.Groups[i].Group)
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for i := range a.Groups {
			restore(&a.Groups[i].Group)
		}
	case *kmsg.DeleteGroupsResponse:
		for i := range a.Groups {
			restore(&a.Groups[i].Group)
		}
	case *kmsg.OffsetFetchResponse:
		for i := range a.Groups {
			restore(&a.Groups[i].Group)
		}
	case *kmsg.ShareGroupDescribeResponse:
		for i := range a.Groups {
			restore(&a.Groups[i].GroupID)
		}
	case *kmsg.DescribeShareGroupOffsetsResponse:
		for i := range a.Groups {
			restore(&a.Groups[i].GroupID)
		}
	case *kmsg.FindCoordinatorResponse:
		for i := range a.Coordinators {
			restore(&a.Coordinators[i].Key)
		}
	case *kmsg.DescribeTransactionsResponse:
		for i := range a.TransactionStates {
			restore(&a.TransactionStates[i].TransactionalID)
		}
	}
}
