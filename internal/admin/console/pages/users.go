package pages

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/lists"
)

const scramIterations = 8192

type scramUser = kmsg.DescribeUserSCRAMCredentialsResponseResult

// The numbers of the SCRAM mechanisms in Kafka's protocol.
const (
	scram256 int8 = 1
	scram512 int8 = 2
)

func scramName(mechanism int8) string {
	if mechanism == scram256 {
		return sasl.ScramSHA256
	}
	return sasl.ScramSHA512
}

func scramUsers(ctx context.Context, r *Request) ([]scramUser, error) {
	resp, err := new(kmsg.DescribeUserSCRAMCredentialsRequest).RequestWith(ctx, r.Kafka)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(resp.Results, func(a, b scramUser) int { return cmp.Compare(a.User, b.User) })
	return resp.Results, cluster.Refusal(resp.ErrorCode, resp.ErrorMessage)
}

func (r *Request) user(ctx context.Context) (scramUser, error) {
	all, err := scramUsers(ctx, r)
	if i := slices.IndexFunc(all, func(u scramUser) bool { return u.User == r.name() }); i >= 0 {
		return all[i], err
	}
	return scramUser{}, cmp.Or(err, missing("user", r.name()))
}

func userTable(r *Request, all []scramUser) *view.Table {
	return view.Paged(r.Query, "users", "User, Mechanisms, Access", all, func(u scramUser) view.Row {
		var mechanisms []string
		for _, c := range u.CredentialInfos {
			mechanisms = append(mechanisms, scramName(c.Mechanism))
		}
		return view.Row{
			view.Text(u.User).To("/user", "name", u.User), view.Text(strings.Join(mechanisms, ", ")),
			view.Label("What may this user do?").To("/access", "principal", "User:"+u.User),
		}
	})
}

func users(ctx context.Context, r *Request, p *view.Page) error {
	all, err := scramUsers(ctx, r)
	if err != nil {
		return err
	}
	p.Add(view.Section{
		Note:  "Users with a SCRAM password. Kafka has no list of those who log in in other ways.",
		Table: userTable(r, all),
	})
	if offered := r.scramMechanisms(); len(offered) > 0 {
		p.Add(view.Act("create-user", "Create user", "", view.Input("name", "Name", "", ""), view.Password(),
			view.Choice("mechanism", "Mechanism", "", offered...)))
	} else {
		p.Add(view.Section{Title: "Create user", Note: "No listener for clients has SCRAM, so a new user could not log in. " +
			"Give a listener the protocol SASL_SSL, and add SCRAM-SHA-512 to sasl.enabled.mechanisms."})
	}
	return nil
}

// scramMechanisms returns the SCRAM mechanisms that clients can use, the stronger first.
func (r *Request) scramMechanisms() []string {
	enabled := r.Node.Mechanisms()
	return lists.Filter([]string{sasl.ScramSHA512, sasl.ScramSHA256}, func(m string) bool { return slices.Contains(enabled, m) })
}

func user(ctx context.Context, r *Request, p *view.Page) error {
	u, err := r.user(ctx)
	if err != nil {
		return err
	}
	p.Title = u.User
	p.Add(view.Section{Table: userTable(r, []scramUser{u})},
		view.Act("set-password", "Set password", "Clients with the old password can no longer connect.", view.Password()).Confirmed(u.User),
		view.Act("delete-user", "Delete user", "Its connections and delegation tokens end. Its ACLs and quotas stay.").Confirmed(u.User))
	return nil
}

func createUser(ctx context.Context, r *Request) error {
	all, err := scramUsers(ctx, r)
	if err != nil {
		return err
	}
	name, mechanism := r.field("name"), scram512
	if slices.ContainsFunc(all, func(u scramUser) bool { return u.User == name }) {
		return invalid("the user %q exists; open it to set its password", name)
	}
	if r.field("mechanism") == scramName(scram256) {
		mechanism = scram256
	}
	if !slices.Contains(r.scramMechanisms(), scramName(mechanism)) {
		return invalid("no listener for clients has %s, so the user could not log in; choose another mechanism", scramName(mechanism))
	}
	return storePassword(ctx, r, name, mechanism, scramIterations)
}

// setPassword sets the password for all of a user's SCRAM mechanisms, so that the old password
// stops working. It sends one request per mechanism, because Kafka allows only one change per user
// in a request.
func setPassword(ctx context.Context, r *Request) error {
	u, err := r.user(ctx)
	if err = cmp.Or(err, r.confirmed(u.User)); err != nil {
		return err
	}
	for _, c := range u.CredentialInfos {
		err = cmp.Or(err, storePassword(ctx, r, u.User, c.Mechanism, c.Iterations))
	}
	return err
}

func storePassword(ctx context.Context, r *Request, name string, mechanism int8, iterations int32) error {
	password := r.Form.Get("password")
	if password == "" {
		return invalid("the password is empty; type one")
	}
	salt := []byte(rand.Text())
	salted, err := sasl.SaltPassword(scramName(mechanism), password, salt, iterations)
	if err != nil {
		return err
	}
	return alterUser(ctx, r, kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: name, Mechanism: mechanism, Iterations: iterations, Salt: salt, SaltedPassword: salted},
	}})
}

func deleteUser(ctx context.Context, r *Request) error {
	u, err := r.user(ctx)
	if err = cmp.Or(err, r.confirmed(u.User)); err != nil {
		return err
	}
	for _, c := range u.CredentialInfos {
		deletions := []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: u.User, Mechanism: c.Mechanism}}
		err = cmp.Or(err, alterUser(ctx, r, kmsg.AlterUserSCRAMCredentialsRequest{Deletions: deletions}))
	}
	r.next = view.URL("/users")
	return err
}

func alterUser(ctx context.Context, r *Request, req kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	return cluster.Refusal(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
}
