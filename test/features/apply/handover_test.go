package apply

import (
	"testing"

	"gregor/test/kit"
)

// The caller of these tests is User:ANONYMOUS, and no super user.
const (
	oldAdministrator = "acls:\n- {principal: User:ANONYMOUS, cluster: true, allow: [All]}\n"
	oldIsDenied      = "- {principal: User:ANONYMOUS, cluster: true, deny: [Alter]}\n"
	newAdministrator = "- {principal: User:new, cluster: true, allow: [All]}\n"
	newIsNoBroker    = "- {principal: User:new, cluster: true, deny: [ClusterAction]}\n"
)

func startForHandover(t *testing.T, settings ...string) (c cluster, newUser string) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: append(settings, authorizer, "allow.everyone.if.no.acl.found=true")})
	return cluster{t, []string{"--bootstrap-server", s.Addr}}, "users: [{name: new, password: {file: '" + write(t, "secret") + "'}}]"
}

func TestTheCallerHandsOverToASuccessorWithADenial(t *testing.T) {
	c, newUser := startForHandover(t)
	c.apply("--execute", oldAdministrator, 0)
	c.apply("--execute", oldAdministrator+oldIsDenied+newAdministrator+newIsNoBroker+newUser, 0, "The cluster matches the file")
}

func TestTheFirstACLsHandOverToASuccessorWithADenial(t *testing.T) {
	c, newUser := startForHandover(t)
	const reader = "acls:\n- {principal: User:ANONYMOUS, cluster: true, allow: [ClusterAction, Describe, DescribeConfigs]}\n"
	c.apply("--execute", reader+newAdministrator+newIsNoBroker+newUser, 0, "The cluster matches the file")
}

func TestTheCallerHandsOverToASuperUser(t *testing.T) {
	c, newUser := startForHandover(t, "super.users=User:new")
	c.apply("--execute", oldAdministrator+"- {principal: 'User:*', cluster: true, allow: [Describe]}", 0)
	// The removal of the ACL is left to the successor.
	c.apply("--execute --prune", oldAdministrator+oldIsDenied+newUser, 1, "Stopped after 2 of 3 changes")
	c.run("export", "", 0, "name: new")
}

func TestMovingTheDenialOfAlterToTheCallerTakesTwoApplies(t *testing.T) {
	c, newUser := startForHandover(t)
	c.apply("--execute", oldAdministrator+"- {principal: User:new, cluster: true, deny: [Alter]}", 0)
	c.changesNothing("--prune", oldAdministrator+oldIsDenied+newAdministrator+newUser, "line 3: ", "two applies")
	c.apply("--execute --prune", oldAdministrator+newAdministrator+newUser, 0)
	c.apply("--execute --prune", oldAdministrator+oldIsDenied+newAdministrator+newUser, 0, "The cluster matches the file")
}
