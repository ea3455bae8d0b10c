package restore

import (
	"slices"
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func TestAPointInTimeKeepsALaterWithdrawal(t *testing.T) {
	source, target := newCatalog(t, "root"), newCatalog(t, "root")
	given := []policy.ACL{policy.ACLRead.On(policy.ACLOnGroup, "pay").ACL()}
	tombstone := []policy.ACL{policy.ACLIdempotentWrite.On(policy.ACLOnGroup, "withdrawn:pay").ACL()}
	source.logged(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "ann", Add: given})
	line := timeline{earlier: source.backup()}
	source.logged(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "ann", Remove: given, Add: tombstone})
	line.from = source.backup()
	p, err := newPlan(line, new(metadata.RestoreSource), target.m.View())
	if err != nil {
		t.Fatal(err)
	}
	target.restore(metadata.RestoreSource{}, p, false)
	if got := target.m.View().Principal("ann").ACLs; !slices.Equal(got, tombstone) {
		t.Errorf("restored %v, want %v", got, tombstone)
	}
}
