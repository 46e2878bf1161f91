package kerberos

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/userfile"
	"gregor/internal/base/words"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// ticket is a Kerberos ticket with its session key and lifetime.
type ticket struct {
	messages.Ticket
	key            types.EncryptionKey
	client         types.PrincipalName
	realm          string // the client's realm
	renew, expires time.Time
}

type tickets struct {
	mu     sync.Mutex
	byHost map[string]ticket
}

// ticketFor returns a service ticket for a host. If the KDC is unavailable, it returns the cached
// ticket until that ticket expires.
func (i *Initiator) ticketFor(host string) (ticket, error) {
	i.tickets.mu.Lock()
	defer i.tickets.mu.Unlock()
	t := i.tickets.byHost[host]
	if time.Now().Before(t.renew) {
		return t, nil
	}
	var fresh ticket
	err := catchPanic(func() (err error) {
		fresh, err = i.id.request(host)
		return err
	})
	if err == nil {
		t = fresh
	} else if time.Now().After(t.expires) {
		return t, fmt.Errorf("cannot get a Kerberos ticket for %s/%s: %w", i.id.service, host, err)
	}
	t.renew = time.Now().Add(time.Duration(float64(time.Until(t.expires)) * min(i.renewAfter, 1)))
	i.tickets.byHost[host] = t
	return t, nil
}

// request gets a service ticket for a host. Like Java, it first asks the KDC of the client's realm,
// which may refer it to another realm. If that fails, it tries the realm that krb5.conf maps the
// host to, which must trust the client's realm directly.
func (id identity) request(host string) (ticket, error) {
	if len(id.config.LibDefaults.DefaultTGSEnctypeIDs) == 0 {
		return ticket{},
			errors.New("permitted_enctypes and default_tgs_enctypes in krb5.conf leave no type of AES, and only those are supported")
	}
	kdc, granting, err := id.login()
	if err != nil {
		return ticket{}, err
	}
	defer kdc.Destroy()
	service := types.NewPrincipalName(nametype.KRB_NT_SRV_HST, id.service+"/"+host)
	own, other := kdc.Credentials.Realm(), id.config.realmOf(host)
	t, err := id.exchange(kdc, own, granting, service)
	if err == nil || other == "" || other == own {
		return t, err
	}
	granting, errOther := id.exchange(kdc, own, granting, types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+other))
	if errOther == nil {
		t, errOther = id.exchange(kdc, other, granting, service)
	}
	if errOther != nil {
		return ticket{}, fmt.Errorf("%w; and in the realm %s: %w", err, other, errOther)
	}
	return t, nil
}

// exchange presents a ticket-granting ticket to a realm's KDC, and returns a ticket for the
// service.
func (id identity) exchange(kdc *client.Client, realm string, granting ticket, service types.PrincipalName) (ticket, error) {
	if err := errors.Join(id.config.checkKDCs(realm),
		id.config.checkEnctype("the ticket-granting ticket", granting.key.KeyType)); err != nil {
		return ticket{}, err
	}
	_, r, err := kdc.TGSREQGenerateAndExchange(service, realm, granting.Ticket, granting.key, false)
	if err != nil {
		return ticket{}, err
	}
	if id.config.noReferrals && r.Ticket.Realm != realm {
		return ticket{}, fmt.Errorf("the KDC refers to the realm %s, but Java's properties turn referrals off", r.Ticket.Realm)
	}
	t := ticket{Ticket: r.Ticket, key: r.DecryptedEncPart.Key, client: r.CName, realm: r.CRealm, expires: r.DecryptedEncPart.EndTime}
	return t, id.config.checkEnctype("the session key", t.key.KeyType)
}

// login returns a ticket-granting ticket. If useTicketCache is set, it first tries kinit's cache,
// and falls back to the keytab only if useKeyTab is set too. Otherwise it uses the keytab.
func (id identity) login() (*client.Client, ticket, error) {
	if id.has("useTicketCache") {
		if kdc, t, err := id.fromCache(); err == nil || !id.has("useKeyTab") {
			return kdc, t, err
		}
	}
	keys, err := id.keysForLogin()
	if err != nil {
		return nil, ticket{}, err
	}
	req, err := id.firstRequest(keys)
	if err != nil {
		return nil, ticket{}, err
	}
	kdc := client.NewWithKeytab(id.name.PrincipalNameString(), id.realm, keys, id.config.Config, client.DisablePAFXFAST(true))
	r, err := kdc.ASExchange(id.realm, req, 0)
	return kdc, ticket{Ticket: r.Ticket, key: r.DecryptedEncPart.Key}, err
}

// firstRequest builds the AS-REQ for a ticket-granting ticket, with the encryption types that
// krb5.conf allows. The types in the keytab come first, because the KDC encrypts its reply with the
// first type for which it has a key. The other types can still be used for the session key.
//
// It modifies the given keytab: entries whose type krb5.conf forbids are removed, so that no KDC
// reply can cause them to be used.
func (id identity) firstRequest(keys *keytab.Keytab) (messages.ASReq, error) {
	if err := id.config.checkKDCs(id.realm); err != nil {
		return messages.ASReq{}, err
	}
	if id.config.profile.sub("realms").sub(id.realm).boolean("disable_encrypted_timestamp", false) {
		return messages.ASReq{}, errors.New("disable_encrypted_timestamp in krb5.conf forbids the only way to log in with a keytab here; " +
			"remove it, or use kinit and useTicketCache=true")
	}
	req, err := messages.NewASReqForTGT(id.realm, id.config.Config, id.name)
	if err != nil {
		return req, err
	}
	all := keys.Entries
	keys.Entries = nil
	var inKeytab, others []int32
	for _, wanted := range id.config.LibDefaults.DefaultTktEnctypeIDs {
		before := len(keys.Entries)
		for _, e := range all {
			if e.Key.KeyType == wanted {
				keys.Entries = append(keys.Entries, e)
			}
		}
		if len(keys.Entries) > before {
			inKeytab = append(inKeytab, wanted)
		} else {
			others = append(others, wanted)
		}
	}
	req.ReqBody.EType = append(inKeytab, others...)
	if len(keys.Entries) == 0 {
		return req, fmt.Errorf("the keytab has no key of %s with a type that krb5.conf allows (permitted_enctypes, default_tkt_enctypes, "+
			"allow_weak_crypto); klist -ke shows its types", id)
	}
	return req, nil
}

const maxCacheBytes = 256 << 20

func (id identity) fromCache() (*client.Client, ticket, error) {
	path, err := id.cachePath()
	if err != nil {
		return nil, ticket{}, err
	}
	cache := new(credentials.CCache)
	data, err := userfile.Read(path, maxCacheBytes)
	if err == nil {
		err = cache.Unmarshal(data)
	}
	if err != nil {
		return nil, ticket{}, fmt.Errorf("the ticket cache cannot be read; run kinit: %w", err)
	}
	if id.principal != "" && (!cache.GetClientPrincipalName().Equal(id.name) || cache.GetClientRealm() != id.realm) {
		return nil, ticket{}, fmt.Errorf("%s has the tickets of another principal; run kinit %s", path, words.Command(id.String()))
	}
	entry, ok := cache.GetEntry(types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+cache.GetClientRealm()))
	if !ok || time.Now().After(entry.EndTime) {
		return nil, ticket{}, fmt.Errorf("%s has no valid ticket; run kinit", path)
	}
	t := ticket{key: entry.Key}
	kdc, err := client.NewFromCCache(cache, id.config.Config)
	return kdc, t, errors.Join(err, t.Unmarshal(entry.Ticket))
}
