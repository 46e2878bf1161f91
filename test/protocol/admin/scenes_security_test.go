package admin

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// acls sends ACL requests to a broker that has no authorizer.
func acls(s *script) {
	create := kmsg.NewPtrCreateACLsRequest()
	for _, topic := range []string{"t", "", "u"} {
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = kmsg.ACLResourceTypeTopic, topic, kmsg.ACLResourcePatternTypeLiteral
		one.Principal, one.Host, one.Operation, one.PermissionType = "User:alice", "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
		create.Creations = append(create.Creations, one)
	}
	remove := kmsg.NewPtrDeleteACLsRequest()
	for _, topic := range []*string{p("t"), nil} {
		one := kmsg.NewDeleteACLsRequestFilter()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = kmsg.ACLResourceTypeTopic, topic, kmsg.ACLResourcePatternTypeAny
		one.Operation, one.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		remove.Filters = append(remove.Filters, one)
	}
	describe := kmsg.NewPtrDescribeACLsRequest()
	describe.ResourceType, describe.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	describe.Operation, describe.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	for v := int16(1); v <= 3; v++ {
		s.say("any", v, describe)
		s.say("three", v, create)
		s.say("none", v, kmsg.NewPtrCreateACLsRequest())
		s.say("two", v, remove)
		s.say("none", v, kmsg.NewPtrDeleteACLsRequest())
	}
}

// tokens sends delegation token requests on a connection without authentication.
func tokens(s *script) {
	create := kmsg.NewPtrCreateDelegationTokenRequest()
	owned := kmsg.NewPtrCreateDelegationTokenRequest()
	owned.OwnerPrincipalType, owned.OwnerPrincipalName = p("User"), p("alice")
	owned.Renewers = []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: "bob"}}
	renew, expire := kmsg.NewPtrRenewDelegationTokenRequest(), kmsg.NewPtrExpireDelegationTokenRequest()
	renew.HMAC, expire.HMAC = []byte("token"), []byte("token")
	describe := kmsg.NewPtrDescribeDelegationTokenRequest()
	for v := int16(1); v <= 3; v++ {
		s.say("one", v, create)
		s.say("one for another", v, owned)
		s.say("all", v, describe)
	}
	for v := int16(1); v <= 2; v++ {
		s.say("one", v, renew)
		s.say("one", v, expire)
	}
}

// scram alters and describes the passwords of users.
func scram(s *script) {
	set := func(name string, mechanism int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
		u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		u.Name, u.Mechanism, u.Iterations, u.Salt, u.SaltedPassword = name, mechanism, iterations, []byte("salt"), []byte("salted password")
		return u
	}
	alter := func(upsertions ...kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *kmsg.AlterUserSCRAMCredentialsRequest {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		req.Upsertions = upsertions
		return req
	}
	remove := func(req *kmsg.AlterUserSCRAMCredentialsRequest, name string, mechanism int8) *kmsg.AlterUserSCRAMCredentialsRequest {
		d := kmsg.NewAlterUserSCRAMCredentialsRequestDeletion()
		d.Name, d.Mechanism = name, mechanism
		req.Deletions = append(req.Deletions, d)
		return req
	}
	describe := func(names ...string) *kmsg.DescribeUserSCRAMCredentialsRequest {
		req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
		for _, name := range names {
			req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
		}
		return req
	}
	empty := describe()
	empty.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{}
	const sha256, sha512 = 1, 2
	s.say("nobody there", 0, describe())
	s.say("no names", 0, empty)
	s.say("not there", 0, describe("alice"))
	s.say("two", 0, alter(set("alice", sha256, 4096), set("bob", sha512, 16384)))
	s.settleUsers(2)
	s.say("another mechanism", 0, alter(set("alice", sha512, 8192)))
	s.say("changed", 0, alter(set("bob", sha512, 5000)))
	s.say("too few, too many", 0, alter(set("x", sha256, 4095), set("y", sha256, 16385), set("z", sha512, 4095)))
	s.say("mechanisms that are none", 0, alter(set("x", 0, 4096), set("y", 3, 4096), set("z", -1, 4096)))
	s.say("no name", 0, alter(set("", sha256, 4096)))
	s.say("twice", 0, alter(set("x", sha256, 4096), set("x", sha512, 4096), set("y", sha256, 4096)))
	s.say("three times", 0, alter(set("x", sha256, 4096), set("x", sha512, 4096), set("x", sha256, 4096)))
	s.say("set and away", 0, remove(alter(set("alice", sha256, 4096)), "alice", sha512))
	s.say("away that is not there", 0, remove(remove(remove(alter(), "bob", sha256), "nobody", sha256), "x", 7))
	s.say("away twice", 0, remove(remove(alter(), "alice", sha256), "alice", sha512))
	s.say("nothing", 0, alter())
	s.settleUsers(3)
	s.say("all", 0, describe())
	s.say("one", 0, describe("alice"))
	s.say("one twice, and one that is not", 0, describe("alice", "bob", "alice", "carol"))
	s.say("away", 0, remove(remove(remove(alter(), "bob", sha512), "alice", sha256), "y", sha256))
	s.settleUsers(1)
	s.say("what is left", 0, describe())
	s.say("all away", 0, remove(alter(), "alice", sha512))
	s.settleUsers(0)
	s.say("nobody left", 0, describe())
}

// settleUsers waits until the broker lists n SCRAM users. An Apache Kafka broker learns of a change
// slightly after the controller has confirmed it.
func (s *script) settleUsers(n int) {
	s.t.Helper()
	kit.Until(s.t, fmt.Sprintf("there are %d users", n), func() bool {
		return len(s.Ask(0, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()).(*kmsg.DescribeUserSCRAMCredentialsResponse).Results) == n
	})
}

// sasl sends SASL requests to a listener that does not use SASL.
func sasl(s *script) {
	for v := int16(0); v <= 1; v++ {
		handshake := kmsg.NewPtrSASLHandshakeRequest()
		handshake.Mechanism = "PLAIN"
		s.say("plain", v, handshake)
	}
	for v := int16(0); v <= 2; v++ {
		authenticate := kmsg.NewPtrSASLAuthenticateRequest()
		authenticate.SASLAuthBytes = []byte("\x00alice\x00secret")
		s.say("alice", v, authenticate)
	}
}
