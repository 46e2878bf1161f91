package tokens

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (f *options) createToken(ctx context.Context, cluster kmsg.Requestor, owners, renewers []principal) error {
	f.say("Calling create token operation with renewers :%s , max-life-time-period :%d\n", list(renewers), f.lifetime.Int64())
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.MaxLifetimeMillis = f.lifetime.Int64()
	for _, r := range renewers {
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: r.kind, PrincipalName: r.name})
	}
	if len(owners) > 0 {
		req.OwnerPrincipalType, req.OwnerPrincipalName = &owners[0].kind, &owners[0].name
	}
	r, err := req.RequestWith(ctx, cluster)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		return f.failed(err)
	}
	f.say("Created delegation token with tokenId : %s\n", r.TokenID)
	return f.print([]token{{
		ID: r.TokenID, HMAC: base64.StdEncoding.EncodeToString(r.HMAC), Owner: principal{r.PrincipalType, r.PrincipalName}.String(),
		Requester: principal{r.TokenRequesterPrincipalType, r.TokenRequesterPrincipalName}.String(), Renewers: texts(renewers),
		Issued: date(r.IssueTimestamp), Expires: date(r.ExpiryTimestamp), Ends: date(r.MaxTimestamp),
	}})
}

func (f *options) renewToken(ctx context.Context, cluster kmsg.Requestor, hmac []byte) error {
	f.say("Calling renew token operation with hmac :%s , renew-time-period :%d\n", f.hmac.Value(), f.renewPeriod.Int64())
	req := kmsg.NewPtrRenewDelegationTokenRequest()
	req.HMAC, req.RenewTimeMillis = hmac, f.renewPeriod.Int64()
	r, err := req.RequestWith(ctx, cluster)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		return f.failed(err)
	}
	return f.changed("renew", r.ExpiryTimestamp)
}

func (f *options) expireToken(ctx context.Context, cluster kmsg.Requestor, hmac []byte) error {
	f.say("Calling expire token operation with hmac :%s , expire-time-period :%d\n", f.hmac.Value(), f.expiresIn.Int64())
	req := kmsg.NewPtrExpireDelegationTokenRequest()
	req.HMAC, req.ExpiryPeriodMillis = hmac, f.expiresIn.Int64()
	r, err := req.RequestWith(ctx, cluster)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err != nil {
		return f.failed(err)
	}
	return f.changed("expire", r.ExpiryTimestamp)
}

func (f *options) describeTokens(ctx context.Context, cluster kmsg.Requestor, owners []principal) error {
	req := kmsg.NewPtrDescribeDelegationTokenRequest()
	if len(owners) == 0 {
		f.say("Calling describe token operation for current user.\n")
	} else {
		f.say("Calling describe token operation for owners: %s\n", list(owners))
	}
	for _, o := range owners {
		req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: o.kind, PrincipalName: o.name})
	}
	resp, err := req.RequestWith(ctx, cluster)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return f.failed(err)
	}
	all := []token{}
	for _, t := range resp.TokenDetails {
		var renewers []principal
		for _, r := range t.Renewers {
			renewers = append(renewers, principal{r.PrincipalType, r.PrincipalName})
		}
		all = append(all, token{
			ID: t.TokenID, HMAC: base64.StdEncoding.EncodeToString(t.HMAC), Owner: principal{t.PrincipalType, t.PrincipalName}.String(),
			Requester: principal{t.TokenRequesterPrincipalType, t.TokenRequesterPrincipalName}.String(), Renewers: texts(renewers),
			Issued: date(t.IssueTimestamp), Expires: date(t.ExpiryTimestamp), Ends: date(t.MaxTimestamp),
		})
	}
	f.say("Total number of tokens : %d", len(all))
	return f.print(all)
}

// token is a delegation token as the tool shows it.
type token struct {
	ID        string   `json:"tokenId"`
	HMAC      string   `json:"hmac"`
	Owner     string   `json:"owner"`
	Requester string   `json:"requester"`
	Renewers  []string `json:"renewers"`
	Issued    string   `json:"issueDate"`
	Expires   string   `json:"expiryDate"`
	Ends      string   `json:"maxDate"`
}

func texts(all []principal) []string {
	names := []string{}
	for _, p := range all {
		names = append(names, p.String())
	}
	return names
}

func date(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04") }

// say prints a message, unless the output is JSON.
func (f *options) say(format string, args ...any) {
	if !f.JSON() {
		fmt.Fprintf(f.io.Out, format, args...)
	}
}

func (f *options) print(all []token) error {
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, all)
	}
	const row = "\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n"
	f.say(row, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE")
	for _, t := range all {
		f.say(row, t.ID, t.HMAC, t.Owner, t.Requester, "["+tool.Join(t.Renewers, ", ")+"]", t.Issued, t.Expires, t.Ends)
	}
	return nil
}

func (f *options) changed(what string, expiresMs int64) error {
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, map[string]string{"expiryDate": date(expiresMs)})
	}
	f.say("Completed %s operation. New expiry date : %s\n", what, date(expiresMs))
	return nil
}

// failed prints an error with the name of the Java exception, because scripts for Kafka's tool look
// for that name. A SASL failure is instead returned unprinted, so that the caller can explain it.
func (f *options) failed(err error) error {
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return err
	}
	fmt.Fprintln(f.io.Err, tool.JavaError(err, nil))
	return tool.Exit(1)
}
