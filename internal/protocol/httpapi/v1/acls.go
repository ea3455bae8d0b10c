package v1

import (
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
)

const seeACLs = "GET /v1/acls lists the ACLs"

func getACLs(r *request) error {
	var principal string
	if user := r.name("user"); user != "" {
		principal = metadata.PrincipalOf(user)
	}
	return respondWithPage(r, pageMax, r.Query, func(q *broker.Query, p broker.PageRequest) (broker.ACLPage, galgo.Code) {
		return broker.ACLsOf(q).Page(broker.ACLsRequest{PageRequest: p, Principal: principal})
	})
}

func alterACLs(remove bool) func(*request) error {
	return func(r *request) error {
		var in broker.ACLList
		if err := r.decode(&in); err != nil {
			return err
		}
		return r.administer(http.StatusOK, seeACLs, func(q *broker.Query) (any, error) { return broker.RightsOf(q, &r.Who).AlterACLs(in, remove) })
	}
}

func checkAccess(r *request) error {
	c := broker.AccessCheck{User: r.name("user"), Operation: r.name("operation"), Resource: r.name("resource"), Name: r.name("name"), Host: r.name("host")}
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(http.StatusOK, "GET /v1/openapi.json describes the parameters", func(q *broker.Query) (any, error) { return broker.ACLsOf(q).Decide(c) })
}

func getACLReport(r *request) error {
	return r.administer(http.StatusOK, seeACLs, func(q *broker.Query) (any, error) { return broker.ACLsOf(q).Report() })
}

func enforceACLs(r *request) error {
	var in struct {
		Enforced *bool `json:"enforced"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	if in.Enforced == nil {
		return httpapi.Invalid("enforced", "enforced is missing; want true or false")
	}
	return r.administer(http.StatusNoContent, "GET /v1/acls/enforcement shows the state", func(q *broker.Query) (any, error) {
		return nil, broker.RightsOf(q, &r.Who).EnforceACLs(*in.Enforced)
	})
}
