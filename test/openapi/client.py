"""Calls every operation through the generated client, leaves things for schemathesis, and prints a token."""

import importlib
import json
import re
import sys
import time

import attrs
import httpx
from galgo_client import AuthenticatedClient, models

url = sys.argv[1]


def login(user, password):
    return httpx.post(url + "/users/login", json={"username": user, "password": password})


token = login("iggy", "iggy").json()["access_token"]["token"]
client = AuthenticatedClient(url, token=token, raise_on_unexpected_status=True)
tags = {o["operationId"]: o["tags"][0] for path in httpx.get(url + "/v1/openapi.json").json()["paths"].values() for o in path.values()}
called = set()


def described(value):
    """The document lets answers gain members, so a validator would not notice one that it lacks."""
    if isinstance(value, list):
        for element in value:
            described(element)
    elif attrs.has(type(value)) and len(attrs.fields(type(value))) > 1:
        assert not getattr(value, "additional_properties", None), value
        described(list(attrs.astuple(value, recurse=False)))
    return value


def call(operation, /, *path, refused=False, **arguments):
    called.add(operation)
    name = re.sub("([A-Z]+)", r"_\1", operation).lower()
    answer = importlib.import_module(f"galgo_client.api.{tags[operation]}.{name}").sync_detailed(*path, client=client, **arguments)
    assert answer.status_code // 100 == (4 if refused else 2), (operation, answer.content)
    return described(answer.parsed)


def event(operation, path, number, model):
    called.add(operation)
    with client.get_httpx_client().stream("GET", path) as answer:
        data = (line[5:] for line in answer.iter_lines() if line.startswith("data:"))
        return described(model.from_dict(json.loads([next(data) for _ in range(number)][-1])))


def wait(operation, holds):
    while not holds(answer := call(operation)):
        time.sleep(0.05)
    return answer


def back_up(operation, **arguments):
    number = call(operation, **arguments).number
    status = wait("getBackups", lambda s: s.failure or any(backup.number >= number for backup in s.backups))
    assert not status.failure, status
    return status.backups[-1].number


messages = [
    models.NewMessage(json={"id": 7}, headers=[models.Header(key="n", type_="uint64", value=str(2**64 - 1))]),
    models.NewMessage(text="Grüße"),
    models.NewMessage(base64="AP8=", headers_base64="AA=="),
]
for stream in "s", "purged", "emptied", "grown", "deleted", "a/1":
    call("createStream", body=models.Named(stream))
    call("createTopic", stream, body=models.NewTopic("t", partition_count=2))
    call("createGroup", stream, "t", body=models.Named("g"))
    assert call("sendMessages", stream, "t", body=models.NewMessages(messages), partition=0).count == 3

assert call("sendPayloads", "s", "t", body=models.SendPayloadsJsonPayload.from_dict({"id": 8}), key="k", header=["a=b"]).count == 1
assert len(call("readMessages", "s", "t", preview=5).messages) == 4
assert call("readMessages", "s", "t", field=["id=7"]).messages[0].headers[0].value == str(2**64 - 1)
assert call("getMessage", "s", "t", 0, 1).text == "Grüße"
assert call("getPayload", "s", "t", 0, 2).payload.read() == b"\x00\xff"
assert event("followMessages", "/v1/streams/s/topics/t/events?from=start", 2, models.Message).json == {"id": 7}
assert event("followChanges", "/v1/changes", 1, models.Change).kinds
assert call("seekGroup", "s", "t", "g", body=models.Seek(offset=1, partitions=[0])).partitions[0].skipped == 1
assert call("getGroup", "s", "t", "g").lag == 3
assert call("seekWholeGroup", "g", body=models.WholeSeek(offset=2, topics=["s.t"])).partitions[0].to_offset == 2
assert "s.t" in [topic.name for topic in call("getWholeGroup", "g").topics]
assert [group.name for group in call("listWholeGroups").groups] == ["g"]

call("addPartitions", "a/1", "t", body=models.NewPartitions(3))
call("setTopicOptions", "a/1", "t", body=models.OptionChanges(models.Options.from_dict({"message_expiry": "7 days"})))
changed = call("getTopic", "a/1", "t")
assert changed.partition_count == 5 and changed.options["message_expiry"] == "7d"

for user in "fuzzed", "renamed", "deleted", "a/1":
    assert call("createUser", body=models.NewUser(user, "first")).name == user
    assert call("createToken", user, body=models.NewToken("key", expires_in="30d")).token
right = next(right.name for right in call("getRights").rights if "topic" in right.on)
call("setGrants", "a/1", body=models.Grants([models.Grant([right], stream="s", topic="t")]))
assert [(grant.topic, grant.rights) for grant in call("getUser", "a/1").grants] == [("t", [right])]
call("setPassword", "a/1", body=models.NewPassword("second"))
assert [login("a/1", password).is_success for password in ("first", "second")] == [False, True]
assert call("getTokens", "a/1").tokens[0].expires_at
call("deleteToken", "a/1", "key")
assert not call("getTokens", "a/1").tokens
call("alterGrants", "a/1", body=models.GrantChanges.from_dict({"grant": [{"rights": ["read_users"]}]}))
acls = models.ACLs.from_dict({"acls": [{"principal": "User:a/1", "operation": "Read", "resource": "topic", "name": "x.y", "deny": True}]})
assert "viewer" in [role.name for role in call("getRoles").roles]
role = models.RoleGrant.from_dict({"role": "consumer", "topics": ["x.*"], "groups": ["g"]})
assert call("grantRole", "a/1", body=role).roles == [role]
assert call("revokeRole", "a/1", body=role).roles == []
call("addAcls", body=acls)
assert [acl.name for acl in call("getAcls").acls] == ["x.y"]
assert call("checkAccess", "a/1", operation="Read", resource="topic", name="x.y").acls[0].deny
call("removeAcls", body=acls)
proposal = models.SchemaProposal.from_dict({"schema": '"int"'})
assert call("getSchema", call("registerSchema", "x.y-value", body=proposal).id).version == 1
assert call("checkSchema", "x.y-value", body=models.SchemaProposal.from_dict({"schema": '"string"'})).conflicts
assert call("getTopicSchemas", "x", "y").value == call("getVersion", "x.y-value", "latest")
call("configureSubject", "x.y-value", body=models.SubjectChange(compatibility="full"))
assert call("getSubjectConfig", "x.y-value").own.compatibility == call("listSubjects").subjects[0].compatibility == "FULL"
call("deleteVersion", "x.y-value", "1")
assert call("getVersions", "x.y-value").versions[0].deleted
assert call("deleteSubject", "x.y-value", permanent=True).versions == [1]
call("enforceAcls", body=models.ACLEnforcement(True))
call("enforceAcls", body=models.ACLEnforcement(False), refused=True)
assert call("getAclReport").enforced
call("updateUser", "a/1", body=models.UserUpdate(name="a/2", active=False))
assert [(user.name, user.active) for user in call("listUsers", q="a/").users] == [("a/2", False)]
call("deleteUser", "a/2")
assert not call("listUsers", q="a/").users
assert [(record.action, record.details["target_user"]) for record in call("getAudit", limit=1).records] == [("delete user", "a/2")]
assert "iggy" in [connection.user for connection in call("getClients").clients]

# At the server's store.rate the restore of this stream takes seconds, which leaves the time to cancel it.
call("createStream", body=models.Named("large"))
call("createTopic", "large", body=models.NewTopic("t"))
for _ in range(5):
    call("sendMessages", "large", "t", body=models.NewMessages([models.NewMessage(text="x" * 900_000)]))
number = back_up("requestBackup")
call("pinBackup", number)
assert call("getBackups").backups[0].pinned
call("unpinBackup", number)
assert call("startRestore", body=models.NewRestore(stream="large", as_stream="cancelled")).topics == 1
call("cancelRestore")
assert wait("getRestore", lambda s: s.restore.ended_at).restore.phase == "cancelled"
call("deleteStream", "large")
call("startRestore", body=models.NewRestore(stream="a/1", topic="t", as_topic="restored"))
assert wait("getRestore", lambda s: s.restore.ended_at).retention_paused == 1
assert call("resumeRetention", body=models.ResumeRetention()).resumed == 1
assert back_up("initStore", body=models.StoreInit()) > number

call("createTopic", "a/1", body=models.NewTopic("jobs"))
call("sendMessages", "a/1", "jobs", body=models.NewMessages([models.NewMessage(text="job")]))
queue = "a/1", "jobs", "q"
assert call("createQueue", "a/1", "jobs", body=models.NewQueue("q")).counts.ready == 1
assert call("updateQueue", *queue, body=models.QueueSettings(attempts=2)).settings.attempts == 2
for operation in "retryDeadLetters", "discardDeadLetters":
    receipt = call("receive", *queue, body=models.Acks(), wait="10s").messages[0].receipt
    acks = models.Acks.from_dict({"acks": [{"receipt": receipt, "action": "reject", "reason": "no"}]})
    assert call("acknowledge", *queue, body=acks).acks[0].outcome == "done"
    assert call("acknowledge", *queue, body=acks, refused=True).acks[0].outcome == "lease_lost"
    assert call("readDeadLetters", *queue).dead_letters[0].reason == "no"
    assert call(operation, *queue, body=models.DeadLetterChoice.from_dict({"all": True})).count == 1
assert call("getQueue", *queue).counts == call("listQueues").queues[0].counts == call("getTopicQueues", "a/1", "jobs").queues[0].counts
assert call("seekQueue", *queue, body=models.Seek(offset=0)).partitions[0].to == 0
assert call("readJobs", *queue).jobs[0].state == "ready"
first = models.JobChoice([models.PartitionOffset(0, 0)])
assert call("runJobs", *queue, body=first).unchanged == first.messages
assert call("cancelJobs", *queue, body=first).count == 1
assert call("getJob", *queue, 0, 0).state == "finished"
assert call("redriveDeadLetters", *queue).count == 0
call("deleteQueue", *queue)

# These requests name no address, so the server dials none. No mirror may be left for schemathesis.
call("createMirror", body=models.NewMirror("m", []), refused=True)
call("updateMirror", "m", body=models.MirrorChange([]), refused=True)
call("acceptMirrorLoss", "m", body=models.MirrorTopics(), refused=True)
call("promoteMirror", "m", body=models.NewPromotion(), refused=True)
call("verifyMirror", "m", body=models.NewMirrorVerification(), refused=True)
for operation in "getMirror", "deleteMirror":
    call(operation, "m", refused=True)
assert call("getMirrors").mirrors == []

call("stepDown", body=models.StepDown(call("getCluster").nodes[0].name))
# This server is no cluster.
call("upgradeCluster")
for operation in "getNodes", "getMoves":
    call(operation, refused=True)
for operation in "checkStop", "keepNode":
    call(operation, "n", refused=True)
call("removeNode", "n", body=models.NodeRemoval(), refused=True)
call("setBalance", body=models.BalanceChange(paused=True), refused=True)
for operation in "getMe", "getOverview", "getConfig", "getOpenAPI", "listStreams", "listTopics", "listGroups":
    call(operation)
assert call("listTransactions").transactions == []
call("abortTransaction", 1, refused=True)
call("deleteGroup", "a/1", "t", "g")
for operation in "getTopic", "listTopicGroups", "purgeTopic", "deleteTopic":
    call(operation, "a/1", "t")
for operation in "getStream", "listStreamTopics", "purgeStream", "deleteStream":
    call(operation, "a/1")

assert called == set(tags), f"not called: {set(tags) - called}"
print(f"the generated client has called {len(called)} operations", file=sys.stderr)
print(token)
