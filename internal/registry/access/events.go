package access

import (
	"errors"
	"net/netip"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/registry"
)

// requestName identifies the registry in logged denials, in the field where the broker logs the
// name of a Kafka API.
const requestName = "SchemaRegistry"

// reportPolicy checks the schema registry's new authentication settings. It logs a message and
// reports a health problem in these cases:
//   - The settings are invalid.
//   - They admit anonymous clients to a secured cluster.
//   - They let credentials cross the network unencrypted.
func (g *Guard) reportPolicy(old, next *policy) {
	g.o.Problems.Track(health.ListenerUnavailable, "schema registry", next.err)
	if next.err != nil && old.err == nil {
		g.o.Logger.Error("the schema registry refuses all requests, because it cannot check logins", "error", next.err.Error())
	}
	if next.anonymous && next.secured && !old.secured {
		g.o.Problems.Set(health.DoubtfulSetting, authenticationKey,
			"the cluster is secured, but its schema registry lets everybody in as "+anonymous)
		g.o.Logger.Warn(
			"the cluster is secured, but its schema registry lets everybody in as User:ANONYMOUS; remove schema.registry.authentication=optional to ask for logins")
	}
	switch {
	case !next.exposesSecrets():
		g.o.Problems.Clear(health.DoubtfulSetting, "schema.registry.listener")
	case !old.exposesSecrets():
		const advice = "use https or localhost in schema.registry.listener, or accept it with " + plaintextKey + "=true"
		g.o.Problems.Set(health.DoubtfulSetting, "schema.registry.listener", "passwords and tokens cross the network unencrypted; "+advice)
		g.o.Logger.Warn("passwords and tokens for the schema registry cross the network unencrypted", "advice", advice)
	}
}

func (c *caller) auditClient() audit.Client {
	client := audit.Client{
		Principal: c.Principal,
		Token:     c.token,
		Address:   c.Addr.String(),
		Port:      int(c.port),
		Listener:  c.guard.o.Own.Name,
	}
	if token := c.guard.o.Image().DelegationToken(c.token); token != nil {
		client.TokenRequester = token.Requester
	}
	return client
}

func auditResource(subject string) audit.Resource {
	if subject == registry.Whole {
		return audit.Resource{Type: "cluster", Name: acl.ClusterName}
	}
	return audit.Resource{Type: "subject", Name: audit.Clip(subject)}
}

func (c *caller) loggedIn(mechanism string) {
	if log := c.guard.o.Audit; log != nil {
		log.Login(audit.Event{Result: audit.Success, Client: c.auditClient(), Mechanism: mechanism})
	}
}

func (c *caller) loginFailed(mechanism, claimed string, err error) {
	g, host := c.guard, c.Addr.String()
	if times, ok := g.logLimit.Allow(logging.SourceOf("", host), "failed logins", host+" "+mechanism+" "+claimed); ok {
		g.o.Logger.Warn("login failed", "address", netip.AddrPortFrom(c.Addr, c.port).String(), "listener", g.o.Own.Name,
			"occurrences", times, "user", audit.Clip(claimed), "mechanism", mechanism, "error", audit.Clip(err.Error()))
	}
	if g.o.Audit != nil {
		g.o.Audit.Login(audit.Event{
			Result:    audit.Failed,
			Client:    c.auditClient(),
			Mechanism: mechanism,
			Claimed:   claimed,
			Reason:    err.Error(),
		})
	}
}

// denied writes a denial to the authorizer log and the audit log, at most once a minute for each
// client, operation and subject.
func (c *caller) denied(operation, subject string, reason acl.Reason) {
	g, host, resource := c.guard, c.Addr.String(), auditResource(subject)
	source := logging.SourceOf(c.Principal, host)
	class := "denials of " + operation + " in " + requestName
	text := host + " " + subject
	if times, ok := g.logLimit.Allow(source, class, text); ok {
		g.o.Denials.Info("denied", "principal", c.Principal, "host", host, "operation", operation,
			"resource", resource.Type+":"+resource.Name, "request", requestName, "reason", reason.String(), "times", times)
	}
	if g.o.Audit == nil {
		return
	}
	if times, ok := g.o.Audit.MayDeny(source, class, text); ok {
		g.o.Audit.Denial(audit.Event{
			Client: c.auditClient(), Request: requestName, Operation: operation, Reason: reason.String(), Times: times,
			Resources: []audit.Resource{resource},
		})
	}
}

// Changed writes a change to the audit log. It omits the error message, which may quote a schema.
func (c *caller) Changed(change registry.Change) {
	log := c.guard.o.Audit
	if log == nil {
		return
	}
	resource := auditResource(change.Subject)
	resource.Result = resultOf(change.Err)
	resource.Values = map[string]string{}
	for name, value := range change.Details {
		resource.Values[name] = audit.Clip(value)
	}
	log.Change(audit.Event{Client: c.auditClient(), Request: change.Action, Resources: []audit.Resource{resource}}, false).Wait()
}

func resultOf(err error) audit.Result {
	switch {
	case err == nil:
		return audit.Success
	case errors.Is(err, errDenied):
		return audit.Denied
	case errors.Is(err, registry.ErrTimeout):
		return audit.Unknown
	}
	return audit.Failed
}
