package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// ticket lets a client log in at one service.
type ticket struct {
	messages.Ticket
	key            types.EncryptionKey
	client         types.PrincipalName
	realm          string // of the client
	renew, expires time.Time
}

type tickets struct {
	mu        sync.Mutex
	byService map[string]ticket
}

// ticketFor returns a ticket for a service. While the KDC does not answer, the last one is used until it expires.
func (i *Initiator) ticketFor(service string) (ticket, error) {
	i.tickets.mu.Lock()
	defer i.tickets.mu.Unlock()
	t := i.tickets.byService[service]
	if time.Now().Before(t.renew) {
		return t, nil
	}
	var fresh ticket
	err := guarded(func() (err error) {
		fresh, err = i.request(service)
		return err
	})
	if err == nil {
		t = fresh
	} else if time.Now().After(t.expires) {
		return t, fmt.Errorf("cannot get a Kerberos ticket for %s: %w", service, err)
	}
	t.renew = time.Now().Add(time.Duration(float64(time.Until(t.expires)) * min(i.renewAfter, 1)))
	i.tickets.byService[service] = t
	return t, nil
}

// request asks the KDC for a ticket.
func (i *Initiator) request(service string) (ticket, error) {
	kdc, granting, err := i.id.login()
	if err != nil {
		return ticket{}, err
	}
	defer kdc.Destroy()
	_, r, err := kdc.TGSREQGenerateAndExchange(types.NewPrincipalName(nametype.KRB_NT_SRV_HST, service), kdc.Credentials.Realm(), granting.Ticket, granting.key, false)
	return ticket{Ticket: r.Ticket, key: r.DecryptedEncPart.Key, client: r.CName, realm: r.CRealm, expires: r.DecryptedEncPart.EndTime}, err
}

// login returns a ticket-granting ticket: that of kinit if the login module allows it, or else a new one.
func (id identity) login() (*client.Client, ticket, error) {
	if id.has("useTicketCache") {
		if kdc, t, err := id.fromCache(); err == nil || !id.has("useKeyTab") {
			return kdc, t, err
		}
	}
	keys, err := id.keys()
	if err != nil {
		return nil, ticket{}, err
	}
	req, err := messages.NewASReqForTGT(id.realm, id.config, id.name)
	if err != nil {
		return nil, ticket{}, err
	}
	kdc := client.NewWithKeytab(id.name.PrincipalNameString(), id.realm, keys, id.config, client.DisablePAFXFAST(true))
	r, err := kdc.ASExchange(id.realm, req, 0)
	return kdc, ticket{Ticket: r.Ticket, key: r.DecryptedEncPart.Key}, err
}

func (id identity) fromCache() (*client.Client, ticket, error) {
	path := filePath(cmp.Or(id.options["ticketCache"], os.Getenv("KRB5CCNAME"), fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())))
	cache, err := credentials.LoadCCache(path)
	if err != nil {
		return nil, ticket{}, fmt.Errorf("the ticket cache cannot be read; run kinit: %w", err)
	}
	if id.options["principal"] != "" && (!cache.GetClientPrincipalName().Equal(id.name) || cache.GetClientRealm() != id.realm) {
		return nil, ticket{}, fmt.Errorf("%s has the tickets of another principal; run kinit %s", path, id)
	}
	entry, ok := cache.GetEntry(types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+cache.GetClientRealm()))
	if !ok || time.Now().After(entry.EndTime) {
		return nil, ticket{}, fmt.Errorf("%s has no valid ticket; run kinit", path)
	}
	t := ticket{key: entry.Key}
	kdc, err := client.NewFromCCache(cache, id.config)
	return kdc, t, errors.Join(err, t.Unmarshal(entry.Ticket))
}
