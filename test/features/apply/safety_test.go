package apply

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/spec"
	"gregor/internal/cli/apply"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAFirstDefaultForTheTrashNeedsConsentUnlessTheTrashIsEmpty(t *testing.T) {
	c := start(t)
	const file = "settings: {deleted.topic.retention.ms: 60000}"
	c.apply("", file, 0, "To make 1 change, add --execute.")
	const own = "configs --alter --entity-type brokers --entity-name 1 --add-config deleted.topic.retention.ms=3600000"
	c.run(own, "", 0)
	c.apply("--execute", "topics: [{name: t}]", 0)
	c.apply("--execute --prune --allow-data-loss", "topics: []", 0)
	c.changesNothing("", file, "trash", "--allow-data-loss")
	c.apply("--execute --allow-data-loss", file, 0)
	c.apply("--execute", "settings: {deleted.topic.retention.ms: 70000}", 0)
}

func TestATrashThatCannotBeReadCountsAsNotEmpty(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{})
	direct := connect.Through(kit.Client(t, s.Addr))
	denied := func(id int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if question, is := req.(*kmsg.DescribeClusterRequest); is && question.UnknownTags.Len() > 0 {
				return &kmsg.DescribeClusterResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}, nil
			}
			return direct(id).Request(ctx, req)
		})
	}
	wanted := &spec.Cluster{Settings: map[string]string{"deleted.topic.retention.ms": "60000"}}
	losses := kit.MustGet(spec.NewPlan(kit.Context(t), denied, wanted, spec.Options{})).Losses()
	if len(losses) != 1 || !strings.Contains(losses[0].Loss, "cannot be read") {
		t.Errorf("got the losses %+v, want one because of the trash", losses)
	}
}

func TestPruneKeepsAUserWithAllOnTheCluster(t *testing.T) {
	c := start(t)
	c.apply("--execute", "users: [{name: b, password: {file: '"+write(t, "secret")+"'}}]\n"+
		"acls: [{principal: User:b, cluster: true, allow: [All]}]", 0)
	c.apply("--check --prune", "users: []", 0, "brokers may log in as it")
	c.apply("--check --prune", "acls: []", 0, "brokers may need it")
}

func TestPruneKeepsTheLimitsOfWhatItKeeps(t *testing.T) {
	c := start(t, "allow.everyone.if.no.acl.found=true")
	c.apply("--execute", `
topics: [{name: _schemas}]
acls:
- {principal: "User:*", cluster: true, allow: [ClusterAction]}
- {principal: User:a, cluster: true, deny: [All]}
- {principal: User:a, topic: _schemas, allow: [Read]}
- {principal: User:a, topic: _, pattern: prefixed, deny: [Describe]}
`, 0)
	c.apply("--check --prune", "acls: []", 0, "deny User:a ALL on cluster (it limits", "READ on topic _schemas (it guards")
	c.apply("--check --prune", "topics: [{name: _schemas}]\nacls: []", 2, "- ACL allow User:a READ on topic _schemas")
}

func TestThePlanSaysThatAResourceWithoutACLsIsOpen(t *testing.T) {
	c := start(t, "allow.everyone.if.no.acl.found=true")
	c.apply("--execute", "acls: [{principal: User:a, topic: pay, allow: [Read]}]", 0)
	c.apply("--prune", "acls: []", 0, "open to everybody")
	got := c.run("apply --file - --prune", "acls: [{principal: User:b, topic: p, pattern: prefixed, allow: [Read]}]", 0)
	if strings.Contains(got, "open to everybody") {
		t.Errorf("the plan warns of a topic that a prefix still guards:\n%s", got)
	}
}

func TestPruneFailsIfTheUserCannotSeeWhatToRemove(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: []string{authorizer, "allow.everyone.if.no.acl.found=true"}})
	c := cluster{t, []string{"--bootstrap-server", s.Addr}}
	c.apply("--execute", `
acls:
- {principal: User:a, topic: "*", allow: [Read]}
- {principal: User:ANONYMOUS, cluster: true, allow: [Describe, Alter, ClusterAction]}
`, 0)
	c.apply("--check", "topics: []", 0)
	c.apply("--check --prune", "topics: []", 1, "Describe on all topics")
	c.apply("--check --prune", "acls: []", 1, "DescribeConfigs on the cluster")
	c.apply("--check --prune", "users: []", 0)
	const group = "groups: [{name: g}]"
	c.apply("--check", group, 0)
	c.apply("--check --prune", group, 1, "cannot prune the groups")
}

func TestATopicThatAClientCreatesMeanwhileIsNoMatch(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{})
	ctx, client := kit.Context(t), connect.Through(kit.Client(t, s.Addr))
	wanted := &spec.Cluster{Topics: []spec.Topic{{Name: "t", Settings: map[string]string{"cleanup.policy": "compact"}}}}
	plan := kit.MustGet(spec.NewPlan(ctx, client, wanted, spec.Options{}))
	kit.CreateTopic(t, s.Addr, "t", 1)
	if err := plan.Execute(ctx, false); err == nil || !strings.Contains(err.Error(), "topic t: cleanup.policy") {
		t.Errorf("got %v, want an error that names the setting", err)
	}
}

func TestASecretSettingHidesNoTopics(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{})
	direct := connect.Through(kit.Client(t, s.Addr))
	withSecret := func(id int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			resp, err := direct(id).Request(ctx, req)
			if described, is := resp.(*kmsg.DescribeConfigsResponse); is && err == nil {
				secret := request.Config{Name: "plugin.key", IsSensitive: true, Source: kmsg.ConfigSourceDynamicDefaultBrokerConfig}
				described.Resources[0].Configs = append(described.Resources[0].Configs, secret)
			}
			return resp, err
		})
	}
	wanted := &spec.Cluster{Settings: map[string]string{"log.retention.ms": "1000"}}
	if losses := kit.MustGet(spec.NewPlan(kit.Context(t), withSecret, wanted, spec.Options{})).Losses(); len(losses) > 0 {
		t.Errorf("a cluster without topics loses records: %s", losses[0].Loss)
	}
}

func TestAnEntryThatNeverMatchesIsNotCreatedButStaysManageable(t *testing.T) {
	c := start(t)
	for _, entry := range []string{
		"principal: User:a, topic: t, host: db.example", "principal: User:a, topic: t, host: 10.0.0.*",
		"principal: user:a, topic: t", "principal: User:a, topic: pay*", "principal: User:a, topic: '*', pattern: prefixed",
		"principal: User:a, topic: 'a, b'",
	} {
		c.changesNothing("", "acls:\n- {deny: [Read], "+entry+"}", "line 2: ", "would deny nothing")
	}
	c.changesNothing("", "acls:\n- {principal: 'User: a', topic: t, allow: [Read]}", "line 2: ", "would allow nothing")
	c.changesNothing("", "quotas:\n- user: User:a\n  limits: {producer_byte_rate: 1}", "line 2: ", "would limit nobody")
	c.run("acls --add --deny-principal User:a --operation Read --topic pay*", "", 0)
	c.run("configs --alter --user User:a --add-config producer_byte_rate=1", "", 0)
	c.apply("--check", c.run("export", "", 0, "pay*", "user: User:a"), 0)
	c.apply("--execute --prune", "acls: []\nquotas: []", 0, "Made 2 changes")
}

func TestLiftingAProtectionAndUsingThatTakesTwoApplies(t *testing.T) {
	c := start(t)
	c.apply("--execute", "topics: [{name: t, settings: {deletion.protection: true}}]", 0)
	c.changesNothing("--allow-data-loss", "topics: [{name: t, settings: {deletion.protection: false, retention.ms: 5}}]", "two applies")
}

func TestAStartLeavesOutOnlyTheTopicsThatItCannotChange(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), kit.FreePort(t)
	controller := kit.FreePort(t)
	c := cluster{t, []string{"--bootstrap-server", fmt.Sprint("localhost:", port)}}
	run := func(file string) *kit.Process {
		return startContainer(t, write(t, file), dir, port, controller, port)
	}
	p := run("topics: [{name: safe, settings: {deletion.protection: true}}, {name: two, partitions: 2}]")
	p.Kill()
	p = run(`
topics: [{name: safe, settings: {deletion.protection: false}}, {name: two, partitions: 1}, {name: wide, replicas: 2}, {name: fine}]
acls: [{principal: User:a, topic: t, deny: [Read]}]
`)
	for _, want := range []string{"+ topic fine", "+ ACL deny User:a READ", "never lifts", "cannot lose partitions", "keeps trying"} {
		if !strings.Contains(p.Out.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, p.Out.String())
		}
	}
	c.run("export", "", 0, "deletion.protection: true", "name: fine", "deny: [Read]")
}

func TestPasswordsAreComparedAlthoughTheFirstAddressIsSilent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, addr := startUp(t, "--secure", "--data", dir, "--file", write(t, "users: [{name: a, password: {file: '"+write(t, "secret")+"'}}]"))
	silent := kit.MustGet(net.Listen("tcp", "localhost:0"))
	defer silent.Close()
	props := map[string]string{}
	for line := range strings.Lines(string(kit.MustGet(os.ReadFile(filepath.Join(dir, "secure", "clients", "admin.properties"))))) {
		if key, value, found := strings.Cut(strings.TrimSpace(line), "="); found {
			props[key] = value
		}
	}
	hasPassword := apply.TryLogin(silent.Addr().String()+","+addr, props)
	for password, want := range map[string]bool{"secret": true, "other": false} {
		if has, isKnown := hasPassword(kit.Context(t), "a", "SCRAM-SHA-512", password); has != want || !isKnown {
			t.Errorf("for %s: got %v, known: %v; want %v", password, has, isKnown, want)
		}
	}
}

func TestAStartRetriesOnlyTheWaitingTopicsAndProtectsThoseThatItLeavesOut(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{})
	ctx, client := kit.Context(t), connect.Through(kit.Client(t, s.Addr))
	file := func(text string) *apply.File { return kit.MustGet(apply.ReadForStart(write(t, text), os.Getenv)) }
	first := kit.MustGet(file("topics: [{name: wide, replicas: 2}, {name: t, partitions: 2, settings: {segment.ms: 5000}}]").
		ApplyAtStart(ctx, client, nil, t.TempDir()))
	cluster{t, []string{"--bootstrap-server", s.Addr}}.apply("--execute", "topics: [{name: t, settings: {segment.ms: 6000}}]", 0)
	if again := kit.MustGet(first.Rest.ApplyAtStart(ctx, client, nil, t.TempDir())); len(again.Made) > 0 || again.Rest == nil {
		t.Errorf("the second attempt has the outcome %+v, want no change and a topic that still waits", again)
	}
	_, err := file("settings: {log.retention.ms: 5}\ntopics: [{name: t, partitions: 1, settings: {retention.ms: -1}}]").
		ApplyAtStart(ctx, client, nil, t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "can lose records") {
		t.Errorf("got %v, want a refusal of the default that topic t would inherit", err)
	}
}
