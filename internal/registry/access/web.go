package access

import (
	"errors"
	"net/http"
	"slices"

	"gregor/internal/auth/acl"
	"gregor/internal/config"
	"gregor/internal/network/listeners"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewForWeb returns a Guard for a node's web listener, which uses only [Guard.MayDescribeCluster].
// It needs an Authorizer, but neither Denials nor Problems.
func NewForWeb(o Options) *Guard { return newGuard(o, true) }

// readWebPolicy admits the certificates that the port itself asks for, and the passwords and tokens
// of the first listener that has any. Listeners for clients come first.
func readWebPolicy(v *config.Values, own config.Listener, wasSecured bool) *policy {
	p := &policy{values: v, own: own, secured: wasSecured, anonymous: true, unsignedTokens: own.IsLoopback()}
	all, err := v.Listeners()
	if err != nil {
		p.err = err
		return p
	}
	candidates := slices.Concat(slices.DeleteFunc(slices.Clone(all.Broker), all.IsBetweenNodes), all.Broker, all.Controller)
	p.secured = p.secured || slices.ContainsFunc(candidates, p.requiresLogin)
	if p.hasCertificateUsers(own) {
		p.certificates = &p.own
	}
	if i := slices.IndexFunc(candidates, p.hasSecrets); i >= 0 {
		p.sasl, p.needsCertificate = &candidates[i], p.clientAuth(candidates[i]) == "required"
	}
	return p
}

// MayDescribeCluster reports whether the client of a request has Describe on the cluster. A failed
// login is only logged. A scraper sends one login to all nodes, although a controller may not know
// its user, and it must still get the metrics that are open to everybody.
func (g *Guard) MayDescribeCluster(r *http.Request) bool {
	p, c := g.current(), g.callerOf(r)
	exposesSecrets := p.sasl != nil && listeners.UsesTLS(*p.sasl) && !listeners.UsesTLS(p.own) && !p.own.IsLoopback()
	if exposesSecrets && r.Header.Get("Authorization") != "" {
		c.loginFailed("", "", errors.New("the login has crossed the network unencrypted; use https in web.listener"))
		return false
	}
	if g.cannotCheck(p) || c.logIn(p, r) != nil {
		return false
	}
	const describe, cluster = kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster
	if c.Principal != anonymous || !p.secured {
		return g.o.Authorizer.Authorize(c.Client, describe, cluster, acl.ClusterName).Allowed
	}
	// Where clients must log in, User:ANONYMOUS is often a super user for the sake of the nodes,
	// and User:* means those who have logged in. So only an ACL for exactly this purpose counts.
	index := g.o.Authorizer.Index()
	if index == nil {
		return false
	}
	d := index.Decide(c.Client, describe, cluster, acl.ClusterName)
	return d.Allows() && d.ACL.Principal == anonymous && kmsg.ACLOperation(d.ACL.Operation) == describe
}
