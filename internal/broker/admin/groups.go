package admin

import (
	"galgo"
	"galgo/internal/api/adminapi"
)

func (c Caller) listWholeGroups(r adminapi.GroupsRequest) (adminapi.GroupPage, galgo.Code) {
	return c.WholeGroups(c.Lags, r)
}

func (c Caller) getWholeGroup(name string) (adminapi.WholeGroup, galgo.Code) {
	return c.WholeGroup(c.Lags, name)
}
