package schemasync

import (
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/creator"
)

var login = adminapi.MirrorCredentials{RegistryUsername: "ann", RegistryPassword: "31415926535"}

// rig has a registry that answers by path.
type rig struct {
	*testing.T
	*Copier
	node     *brokertest.Node
	mirror   *mirrors.Mirror
	settings adminapi.MirrorSettings
	local    target

	answers  sync.Map
	requests atomic.Int64
	names    []string
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, node: brokertest.NewNode(t)}
	root, _ := r.node.View().User(galgo.NumericID(metadata.RootUser))
	hasher, _ := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	r.mirror, r.Copier = r.node.AddMirror(t, "m", root.Actor()), New(broker.New(broker.Options{Hasher: hasher, Logger: slog.New(slog.DiscardHandler)}, r.node))
	t.Cleanup(r.broker.Serve())
	r.local.Login, _ = creator.Open(t.Context(), r.broker, r.mirror, metadata.RuleManageServer, "", "")
	server := httptest.NewTLSServer(r)
	t.Cleanup(server.Close)
	r.settings.Registry, r.settings.Security.CA = server.URL, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	return r
}

func (r *rig) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.requests.Add(1)
	answer, ok := r.answers.Load(q.URL.RequestURI() + "$")
	if !ok {
		answer, ok = r.answers.Load(q.URL.Path)
	}
	switch _, password, _ := q.BasicAuth(); {
	case password != login.RegistryPassword:
		http.Error(w, password, http.StatusUnauthorized)
	case !ok:
		http.NotFound(w, q)
	case answer == "redirect":
		http.Redirect(w, q, "/moved/"+password, http.StatusFound)
	default:
		fmt.Fprint(w, answer)
	}
}

func fixed(size int) string { return fmt.Sprintf(`{"type":"fixed","name":"F%d","size":%[1]d}`, size) }

func (r *rig) add(subject string, version, id int, more string) {
	r.names = append(r.names, `"`+subject+`"`)
	slices.Sort(r.names)
	r.names = slices.Compact(r.names)
	r.answers.Store("/subjects", "["+strings.Join(r.names, ",")+"]")
	r.answers.Store("/subjects/"+subject+"/versions", "[1,2,3"[:2*version]+"]")
	r.answers.Store(fmt.Sprint("/subjects/", subject, "/versions/", version), fmt.Sprintf(`{"id":%d,"schema":%q%s}`, id, fixed(id), more))
	r.answers.Store(fmt.Sprint("/schemas/ids/", id), "{}")
	r.answers.Store(fmt.Sprint("/schemas/ids/", id, "/versions"), fmt.Sprintf(`[{"subject":%q,"version":%d}]`, subject, version))
}

func (r *rig) follow(dryRun bool) (omitted []string) {
	r.Helper()
	omissions, err := r.Follow(r.Context(), r.mirror, r.settings, login, nil, dryRun)
	if err != nil {
		r.Fatal(err)
	}
	for _, o := range omissions {
		omitted = append(omitted, o.Name)
	}
	return omitted
}

// want checks the id of the latest version that is not deleted.
func (r *rig) want(subject string, id uint32) {
	r.Helper()
	if v, _ := r.node.View().Registry().Version(subjects.ParseName(subject), subjects.Latest, subjects.OnlyLive); v.SchemaID() != id {
		r.Errorf("subject %q has the id %d, want %d", subject, v.SchemaID(), id)
	}
}

func TestFollowsCheaply(t *testing.T) {
	r := newRig(t)
	for i := range 20 {
		r.add(fmt.Sprint("s", i), 1, 100+i, "")
	}
	r.follow(true)
	r.want("s9", 0)
	r.follow(false)
	r.want("s9", 109)
	requests, op := r.requests.Load(), r.node.View().Registry().ChangedOp()
	if r.follow(false); r.requests.Load()-requests > 3+idsProbed+sampleMin || r.node.View().Registry().ChangedOp() != op {
		t.Errorf("without a change, it has made %d requests or an op", r.requests.Load()-requests)
	}
	r.add("s9", 2, 121, "")
	r.follow(false)
	r.want("s9", 121)

	r.answers.Store("/subjects/s9/versions$", "[1]")
	for range 5 {
		r.follow(false)
	}
	r.want("s9", 109)
	r.add("s8", 2, 100, "") // It needs no new id.
	if _, err := New(r.broker).Follow(t.Context(), r.mirror, r.settings, login, nil, false); err != nil {
		t.Fatal(err)
	}
	r.want("s8", 100)
}

func (r *rig) catchUp(c *Copier) (requests int64, blocking []adminapi.MirrorOmission) {
	r.Helper()
	before := r.requests.Load()
	blocking, err := c.CatchUp(r.Context(), r.mirror, r.settings, login, nil)
	if err != nil {
		r.Fatal(err)
	}
	return r.requests.Load() - before, blocking
}

func TestReadsOnlyWhatIsNew(t *testing.T) {
	r := newRig(t)
	const count = 50
	for i := range count {
		r.add(fmt.Sprint("s", i), 1, 1+i, "")
	}
	nodes := []*Copier{r.Copier, New(r.broker)}
	r.catchUp(nodes[0])
	r.catchUp(nodes[1])
	for i, subject := range []string{"s9", "new"} {
		r.add(subject, 2-i, count+1+i, `,"references":[{"name":"F4","subject":"s3","version":1}]`)
		for _, node := range nodes {
			requests, blocking := r.catchUp(node)
			if requests >= count || len(blocking) > 0 {
				t.Errorf("one schema in %s takes %d requests, and records wait for %v", subject, requests, blocking)
			}
			r.want(subject, uint32(count+1+i))
		}
	}
	before := r.requests.Load()
	for range 10 {
		r.follow(false)
	}
	if r.requests.Load()-before > 10*(3+idsProbed+sampleMin) {
		t.Error("it has taken the additions for other changes, and has read all again")
	}

	r.deleteHere("s7")
	r.catchUp(r.Copier)
	r.want("s7", 8)
}

func (r *rig) deleteHere(subject string) {
	for _, permanent := range []bool{false, true} {
		err := r.local.Delete(r.Context(), adminapi.SchemaDeletion{Subject: subject, Permanent: permanent})
		if err != nil {
			r.Fatal(err)
		}
	}
}

func TestFindsAnIDThatWasGivenDuringARead(t *testing.T) {
	r := newRig(t)
	r.add("a", 1, 1, "")
	r.add("a", 2, 2, "")
	r.add("b", 1, 3, "")
	r.answers.Store("/subjects/a/versions", "[1]")
	r.catchUp(r.Copier)
	r.answers.Store("/subjects/a/versions", "[1,2]")
	r.catchUp(r.Copier)
	r.want("a", 2)
}

func TestASubjectThatIsCreatedAgainHoldsUpNoRecord(t *testing.T) {
	r := newRig(t)
	r.add("a", 1, 1, "")
	r.follow(false)
	r.add("a", 1, 2, "")
	_, blocking := r.catchUp(r.Copier)
	for id := range uint32(2) {
		s := r.node.View().Registry().Resolve(id+1, subjects.ParseName("a"))
		if s == nil || !strings.Contains(s.Text, fmt.Sprint("F", id+1)) || len(blocking) > 0 {
			t.Fatalf("the id %d means %+v, and records wait for %v", id+1, s, blocking)
		}
	}
	r.add("b", 1, 3, "")
	omissions, err := r.Follow(t.Context(), r.mirror, r.settings, login, nil, false)
	if err != nil || len(omissions) != 1 || !omissions[0].Essential {
		t.Errorf("the omissions are %+v, %v; want the version that is kept out", omissions, err)
	}
	r.deleteHere("a")
	omitted := r.follow(false)
	if len(omitted) > 0 {
		t.Errorf("it still omits %v", omitted)
	}
	r.want("a", 2)
}

func TestOnlyWhatARecordWaitsForIsToBeDeletedPermanently(t *testing.T) {
	r := newRig(t)
	r.add("alone", 1, 1, "")
	r.add("base", 1, 2, "")
	r.follow(false)
	r.add("alone", 1, 3, "")
	r.add("base", 1, 4, "")
	r.add("top", 1, 5, `,"references":[{"name":"F4","subject":"base","version":1}]`)
	omissions, err := r.Follow(t.Context(), r.mirror, r.settings, login, nil, false)
	if err != nil || len(omissions) != 3 {
		t.Fatalf("the omissions are %+v, %v", omissions, err)
	}
	for _, o := range omissions {
		if strings.Contains(o.Reason, "--permanent") == (o.Name == "alone") {
			t.Errorf("of %s it says: %s", o.Name, o.Reason)
		}
	}
}

func TestLeavesOutConflicts(t *testing.T) {
	r := newRig(t)
	if _, err := call(t.Context(), r.local, adminapi.RegisterSchema, adminapi.SchemaProposal{Subject: "a", Type: "AVRO", Text: fixed(77)}); err != nil {
		t.Fatal(err)
	}
	r.add("a", 1, 1, "")
	r.add("b", 1, 2, `,"references":[{"name":"F1","subject":"a","version":1}]`)
	r.add("c", 1, 3, `,"ruleSet":{"domainRules":[{}]}`)
	for _, dryRun := range []bool{true, false, false} {
		if got := r.follow(dryRun); !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Errorf("it omits %v", got)
		}
	}
	omissions, _ := r.Follow(t.Context(), r.mirror, r.settings, login, nil, true)
	if !omissions[0].Misread || !omissions[1].Misread || omissions[2].Misread {
		t.Errorf("only a and b are kept out: %+v", omissions)
	}
	r.want("b", 0)
	r.want("c", 3)

	if err := r.local.Configure(t.Context(), adminapi.SubjectChange{Subject: "c", Mode: "IMPORT", Force: true}); err != nil {
		t.Fatal(err)
	}
	if r.follow(false); r.node.View().Registry().Settings(subjects.ParseName("c")).Mode == subjects.Import {
		t.Error("an interrupted copy leaves the mode IMPORT")
	}
}

func TestAReadOnlySubjectMakesRecordsUndecodable(t *testing.T) {
	r := newRig(t)
	r.add("a", 1, 1, "")
	r.follow(false)
	if err := r.local.Configure(t.Context(), adminapi.SubjectChange{Subject: "a", Mode: "READONLY"}); err != nil {
		t.Fatal(err)
	}
	r.add("a", 2, 2, "")
	omissions, err := r.Follow(t.Context(), r.mirror, r.settings, login, nil, true)
	if err != nil || len(omissions) == 0 || !omissions[0].Misread {
		t.Errorf("the omissions are %+v, %v; want version 2 as misread", omissions, err)
	}
}

func TestCopiesValidateNewSchemas(t *testing.T) {
	r := newRig(t)
	r.add("a", 1, 1, "")
	r.add("b", 1, 2, "")
	r.answers.Store("/config", `{"validateNewSchemas":false}`)
	r.answers.Store("/config/b", `{"validateNewSchemas":true}`)
	omitted := r.follow(false)
	for name, want := range map[string]subjects.Switch{"a": subjects.Off, "b": subjects.On} {
		if got := r.node.View().Registry().Settings(subjects.ParseName(name)).ValidateNew; got != want || len(omitted) > 0 {
			t.Errorf("subject %q has %q, want %q; it omits %v", name, got, want, omitted)
		}
	}
}

func TestGivesNoIDThatTheSourceMayGive(t *testing.T) {
	r := newRig(t)
	r.answers.Store("/subjects", "[]")
	r.follow(false)
	register := func(subject string, size int) uint32 {
		t.Helper()
		_, err := call(t.Context(), r.local, adminapi.RegisterSchema, adminapi.SchemaProposal{Subject: subject, Type: "AVRO", Text: fixed(size)})
		if err != nil {
			t.Fatal(err)
		}
		v, _ := r.node.View().Registry().Version(subjects.ParseName(subject), subjects.Latest, subjects.OnlyLive)
		return v.SchemaID()
	}
	first := register("local", 77)
	r.add("a", 1, 1, "")
	_, err := r.CatchUp(t.Context(), r.mirror, r.settings, login, nil)
	if omitted := r.follow(false); first < idsAhead || err != nil || len(omitted) > 0 {
		t.Errorf("after the local id %d it omits %v: %v", first, omitted, err)
	}
	r.want("a", 1)
	const high = 900_000_000 // as after a restore of the source
	r.add("b", 1, high, "")
	r.follow(false)
	if second := register("local2", 78); second < high+idsAhead {
		t.Errorf("it gives the id %d after the source has given %d", second, high)
	}
}

func TestFindsAnIDOfGalgoThatIsFarAboveTheLast(t *testing.T) {
	r := newRig(t)
	r.answers.Store("/galgo-revision", "7")
	r.add("a", 1, 1, "")
	r.follow(false)
	r.answers.Store("/galgo-revision", "8")
	r.add("a", 2, 5000, "")
	_, err := r.CatchUp(t.Context(), r.mirror, r.settings, login, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.want("a", 5000)
}

func TestTriesEachNodeOfTheRegistry(t *testing.T) {
	r, stopped := newRig(t), httptest.NewServer(nil)
	stopped.Close()
	r.settings.Registry = stopped.URL + ", " + r.settings.Registry
	r.add("a", 1, 1, "")
	r.follow(false)
	r.want("a", 1)
}

func TestKeepsCredentialsToItself(t *testing.T) {
	r := newRig(t)
	fails := func(with adminapi.MirrorCredentials, text string) {
		t.Helper()
		if _, err := r.Follow(t.Context(), r.mirror, r.settings, with, nil, false); !strings.Contains(fmt.Sprint(err), text) || strings.Contains(err.Error(), with.RegistryPassword) {
			t.Errorf("got %v, want %q without the password", err, text)
		}
	}
	r.answers.Store("/subjects", "redirect")
	if fails(login, "redirects"); r.requests.Load() != 2 { // for the revision and the subjects
		t.Error("it has followed a redirect")
	}
	fails(adminapi.MirrorCredentials{RegistryUsername: "ann", RegistryPassword: "outdated"}, "401")
	r.add("a", 1, 1, `,"id":`+login.RegistryPassword)
	fails(login, "not that of a schema registry")
	r.settings.Registry = strings.Replace(r.settings.Registry, "//", "//ann:"+login.RegistryPassword+"@", 1)
	fails(login, "has a login")
}
