// Package tokens is kafka-delegation-tokens: it creates, renews, expires and describes delegation
// tokens.
package tokens

import (
	"context"
	"encoding/base64"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

func Command() tool.Command {
	return tool.Command{
		Name:    "delegation-tokens",
		Script:  "kafka-delegation-tokens",
		Summary: "Create, renew, expire and list delegation tokens.",
		Build:   build,
	}
}

type options struct {
	*tool.Flags
	connection *client.Connection
	io         tool.IO

	create, renew, expire, describe  *tool.Flag
	owner, renewer                   *tool.Flag
	lifetime, renewPeriod, expiresIn *tool.Flag
	hmac                             *tool.Flag
}

func build(flags *tool.Flags) tool.Action {
	flags.About = "This tool helps to create, renew, expire, or describe delegation tokens."
	flags.Examples = []string{
		"kafka-delegation-tokens.sh --bootstrap-server localhost:9092 --command-config ann.properties --create --max-life-time-period -1 --renewer-principal User:bob",
		"kafka-delegation-tokens.sh --bootstrap-server localhost:9092 --command-config ann.properties --describe",
		"kafka-delegation-tokens.sh --bootstrap-server localhost:9092 --command-config ann.properties --renew --renew-time-period -1 --hmac HMAC",
		"kafka-delegation-tokens.sh --bootstrap-server localhost:9092 --command-config ann.properties --expire --expiry-time-period -1 --hmac HMAC",
	}
	f := &options{Flags: flags, connection: client.NewConnection(flags)}
	f.create = f.Switch("create", "Create a token, for yourself or for --owner-principal.")
	f.renew = f.Switch("renew", "Let a token expire later: --hmac, --renew-time-period.")
	f.expire = f.Switch("expire", "Let a token expire earlier: --hmac, --expiry-time-period.")
	f.describe = f.Switch("describe", "List the tokens that you own, may renew or may describe, or those of --owner-principal.")
	f.owner = f.String("owner-principal", "principal", "Whose token it is, as User:ann. With --describe it may be repeated.").
		Repeatable()
	f.renewer = f.String("renewer-principal", "principal", "Who may renew the new token, as User:bob.").Repeatable()
	f.lifetime = f.Long("max-life-time-period",
		"ms", "How long the new token can be renewed, in milliseconds. -1: delegation.token.max.lifetime.ms of the brokers.")
	f.renewPeriod = f.Long("renew-time-period",
		"ms", "In how many milliseconds the token will expire. -1: delegation.token.expiry.time.ms of the brokers.")
	f.expiresIn = f.Long("expiry-time-period", "ms", "In how many milliseconds the token will expire. -1: now.")
	f.hmac = f.String("hmac", "HMAC", "The HMAC of the token.")
	f.Output()
	return f.run
}

// check rejects the same combinations of options as Kafka's tool.
func (f *options) check() error {
	if !tool.ExactlyOne(f.create, f.renew, f.expire, f.describe) {
		return tool.Usagef("Command must include exactly one action: --create, --renew, --expire or --describe")
	}
	required := []*tool.Flag{f.connection.Bootstrap}
	if !f.connection.UsesProfile() {
		required = append(required, f.connection.Config)
	}
	switch {
	case f.create.Seen():
		required = append(required, f.lifetime)
	case f.renew.Seen():
		required = append(required, f.hmac, f.renewPeriod)
	case f.expire.Seen():
		required = append(required, f.hmac, f.expiresIn)
	}
	if err := tool.Require(required...); err != nil {
		return err
	}
	for _, err := range []error{
		tool.Exclude(f.create, f.hmac, f.renewPeriod, f.expiresIn),
		tool.Exclude(f.renew, f.renewer, f.lifetime, f.expiresIn, f.owner),
		tool.Exclude(f.expire, f.lifetime, f.renewPeriod, f.owner),
		tool.Exclude(f.describe, f.renewPeriod, f.lifetime, f.hmac, f.expiresIn),
	} {
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *options) run(ctx context.Context, io tool.IO) error {
	f.io = io
	if err := f.check(); err != nil {
		return err
	}
	owners, err := principals(f.owner)
	if err != nil {
		return err
	}
	renewers, err := principals(f.renewer)
	if err != nil {
		return err
	}
	hmac, err := base64.StdEncoding.DecodeString(f.hmac.Value())
	if err != nil {
		return tool.Usagef("--hmac is not base64. Copy it from the column HMAC of --create or --describe.")
	}
	ctx, cluster, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	switch {
	case f.create.Seen():
		return f.createToken(ctx, cluster, owners, renewers)
	case f.renew.Seen():
		return f.renewToken(ctx, cluster, hmac)
	case f.expire.Seen():
		return f.expireToken(ctx, cluster, hmac)
	}
	return f.describeTokens(ctx, cluster, owners)
}

// principal is a Kafka principal. For "User:ann", the kind is User and the name is ann.
type principal struct{ kind, name string }

func (p principal) String() string { return p.kind + ":" + p.name }

func principals(flag *tool.Flag) ([]principal, error) {
	var all []principal
	for _, text := range flag.Values() {
		kind, name, ok := strings.Cut(strings.TrimSpace(text), ":")
		if !ok {
			return nil, tool.Usagef("expected a string in format principalType:principalName but got %s", text)
		}
		all = append(all, principal{kind, name})
	}
	return all, nil
}

// list formats principals like a Java list: "[User:ann, User:bob]".
func list(all []principal) string { return "[" + tool.Join(all, ", ") + "]" }
