package admin

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The test has no authentication, so its ACLs tell clients apart by host. The administrator
// connects from 127.0.0.1, and the client under test from 127.0.0.2. Only Linux routes all of
// 127.0.0.0/8 to loopback.
const clientHost = "127.0.0.2"

// withAuthorizer contains broker settings that enable ACLs. allow.everyone.if.no.acl.found lets the
// test create the first ACLs.
var withAuthorizer = []string{
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
	"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
}

const permissionsFile = "testdata/permissions.txt"

func TestSamePermissionsAsKafka(t *testing.T) {
	t.Parallel()
	addr := kit.Start(t, kit.Options{Ours: true, Extra: withAuthorizer}).Addr
	want, err := os.ReadFile(permissionsFile)
	if err != nil {
		t.Fatal(err)
	}
	compare(t, string(want), permissions(t, addr))
}

// TestPermissionRecordings checks that Apache Kafka's responses still match those recorded in
// testdata. To record them again, run:
//
//	GREGOR_INTEROP=1 go test ./test/protocol/admin -run PermissionRecordings -rewrite
func TestPermissionRecordings(t *testing.T) {
	if !*rewrite {
		kit.SoakOnly(t) // this test does not exercise gregor
	}
	t.Parallel() // Java takes its time to start
	if os.Getenv("GREGOR_INTEROP") == "" {
		t.Skipf("run make interop to compare with Apache Kafka %s", reference.Version)
	}
	k, err := reference.Fetch(t.Context(), reference.Version)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	node, err := k.StartNode(t.Context(), reference.NodeOptions{
		Dir: dir, DataDir: filepath.Join(dir, "data"), Port: kit.FreePort(t), NodeID: 1, Extra: withAuthorizer,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Kill)
	got := permissions(t, node.Addr)
	if *rewrite {
		if err := os.WriteFile(permissionsFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(permissionsFile)
	if err != nil {
		t.Fatal(err)
	}
	compare(t, string(want), got)
}

// grant describes an ACL that allows the test client an operation. It has the form "RESOURCE_TYPE
// NAME OPERATION", such as "TOPIC pm-t READ".
type grant string

func (g grant) binding(host string) kmsg.CreateACLsRequestCreation {
	w := strings.Fields(string(g))
	c := kmsg.NewCreateACLsRequestCreation()
	c.ResourceType, _ = kmsg.ParseACLResourceType(w[0])
	c.ResourceName, c.ResourcePatternType = w[1], kmsg.ACLResourcePatternTypeLiteral
	c.Principal, c.Host, c.PermissionType = "User:ANONYMOUS", host, kmsg.ACLPermissionTypeAllow
	c.Operation, _ = kmsg.ParseACLOperation(w[2])
	return c
}

// question is a request to test. It is sent first without any ACL, and then once with each set of
// ACLs in the grants field.
type question struct {
	versions [2]int16
	ask      func(version int16) kmsg.Request
	grants   []string // the sets of ACLs to try, each as a comma-separated list
}

// permissions sends each request with no ACLs, with insufficient ACLs, and with the required ACLs.
// It returns the transcript of the responses.
func permissions(t *testing.T, addr string) string {
	s := newScript(t, addr, map[string]string{})
	s.grant("127.0.0.1", "TOPIC * ALL", "GROUP * ALL", "CLUSTER kafka-cluster ALL",
		"TRANSACTIONAL_ID * ALL", "USER * ALL", "DELEGATION_TOKEN * ALL")
	s.have(newTopic("pm-t", 1, 1), newTopic("pm-u", 1, 1))
	s.warmUpCoordinators()
	_, port, _ := net.SplitHostPort(addr)
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientHost)}}
	c, err := d.DialContext(context.Background(), "tcp", "127.0.0.1:"+port)
	if err != nil {
		t.Fatal(err)
	}
	client := &script{Conn: kit.Over(t, c), t: t, addr: addr, ids: s.ids}
	for _, q := range append(questions(s), groupQuestions(s)...) {
		for _, grants := range append([]string{""}, q.grants...) {
			what := "without permission"
			if grants != "" {
				what = "with " + grants
				s.grant(clientHost, strings.Split(grants, ", ")...)
			}
			for v := q.versions[0]; v <= q.versions[1]; v++ {
				if v == q.versions[0] || v == q.versions[1] {
					client.say(what, v, q.ask(v))
				}
			}
			if grants != "" {
				s.revoke()
			}
		}
	}
	return alike(client.text.String())
}

// grant creates ACLs and waits until the broker knows them.
func (s *script) grant(host string, grants ...string) {
	s.t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	for _, g := range grants {
		req.Creations = append(req.Creations, grant(g).binding(host))
	}
	for _, r := range s.Ask(3, req).(*kmsg.CreateACLsResponse).Results {
		if r.ErrorCode != 0 {
			s.t.Fatalf("%s: %s", grants, *r.ErrorMessage)
		}
	}
	s.settleACLs(host, len(grants))
}

// revoke removes all ACLs of the client.
func (s *script) revoke() {
	s.t.Helper()
	req := kmsg.NewPtrDeleteACLsRequest()
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType, f.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	f.Operation, f.PermissionType, f.Host = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny, p(clientHost)
	req.Filters = append(req.Filters, f)
	s.Ask(3, req)
	s.settleACLs(clientHost, 0)
}

func (s *script) settleACLs(host string, want int) {
	s.t.Helper()
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType, req.Host = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny, &host
	kit.Eventually(s.t, func() error {
		got := 0
		for _, r := range s.Ask(3, req).(*kmsg.DescribeACLsResponse).Resources {
			got += len(r.ACLs)
		}
		if got != want {
			return fmt.Errorf("the broker knows %d ACLs of %s, want %d", got, host, want)
		}
		return nil
	})
}

// warmUpCoordinators waits until groups and transactions have their coordinators.
func (s *script) warmUpCoordinators() {
	s.t.Helper()
	kit.Until(s.t, "there are coordinators", func() bool {
		for kind, key := range map[int8]string{0: "pm-g", 1: "pm-x"} {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKeys = kind, []string{key}
			s.Ask(4, req)
		}
		groups := kmsg.NewPtrDescribeGroupsRequest()
		groups.Groups = []string{"pm-g"}
		ids := kmsg.NewPtrDescribeTransactionsRequest()
		ids.TransactionalIDs = []string{"pm-x"}
		const notFound, noTransaction = 69, 105
		return s.Ask(6, groups).(*kmsg.DescribeGroupsResponse).Groups[0].ErrorCode == notFound &&
			s.Ask(0, ids).(*kmsg.DescribeTransactionsResponse).TransactionStates[0].ErrorCode == noTransaction
	})
}
