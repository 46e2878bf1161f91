package kerberos

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/test/kit"
)

const otherRealm = "OTHER.COM"

// referringKDC is a fake KDC for two realms. In the first realm, it answers each request for a
// service ticket with a referral to the second. It uses one key for everything.
type referringKDC struct{ key types.EncryptionKey }

func (k referringKDC) answer(request []byte) ([]byte, error) {
	var first messages.ASReq
	if first.Unmarshal(request) == nil {
		fields, err := k.issue(first.ReqBody, first.ReqBody.SName, msgtype.KRB_AS_REP, keyusage.AS_REP_ENCPART)
		reply, errReply := (&messages.ASRep{KDCRepFields: fields}).Marshal()
		return reply, errors.Join(err, errReply)
	}
	var next messages.TGSReq
	if err := next.Unmarshal(request); err != nil {
		return nil, err
	}
	service := next.ReqBody.SName
	if next.ReqBody.Realm == realm {
		service = types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+otherRealm)
	}
	fields, err := k.issue(next.ReqBody, service, msgtype.KRB_TGS_REP, keyusage.TGS_REP_ENCPART_SESSION_KEY)
	reply, errReply := (&messages.TGSRep{KDCRepFields: fields}).Marshal()
	return reply, errors.Join(err, errReply)
}

func (k referringKDC) issue(req messages.KDCReqBody, service types.PrincipalName, kind int, usage uint32) (messages.KDCRepFields, error) {
	now := time.Now().UTC()
	plain, err := (&messages.EncKDCRepPart{
		Key: k.key, Nonce: req.Nonce, Flags: types.NewKrbFlags(), AuthTime: now,
		EndTime: now.Add(time.Hour), SRealm: req.Realm, SName: service,
	}).Marshal()
	sealed, errSeal := crypto.GetEncryptedData(plain, k.key, usage, 1)
	// Any bytes will do as the ticket's encrypted part, because a client never decrypts it.
	ticket := messages.Ticket{TktVNO: iana.PVNO, Realm: req.Realm, SName: service, EncPart: sealed}
	return messages.KDCRepFields{PVNO: iana.PVNO, MsgType: kind, CRealm: realm,
		CName: req.CName, Ticket: ticket, EncPart: sealed}, errors.Join(err, errSeal)
}

// startKDC starts a fake KDC, and returns the krb5.conf lines that point to it.
func startKDC(t *testing.T, keys *keytab.Keytab) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	const notSupported = syscall.Errno(10045) // WSAEOPNOTSUPP
	if errors.Is(err, notSupported) {
		kit.SkipOnWindows(t, "Wine lacks an option that Go sets on every UDP socket")
	}
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for {
			request := make([]byte, 4096)
			n, from, err := conn.ReadFrom(request)
			if err != nil {
				return
			}
			reply, err := referringKDC{keys.Entries[0].Key}.answer(request[:n])
			if err != nil {
				t.Error(err)
			}
			_, _ = conn.WriteTo(reply, from)
		}
	})
	return fmt.Sprintf("udp_preference_limit = 4096\n[realms]\n%s = {\nkdc = %s\n}\n%s = {\nkdc = %[2]s\n}\n",
		realm, conn.LocalAddr(), otherRealm)
}

func TestReferralsCanBeTurnedOff(t *testing.T) {
	keys := keysOf(t, "right")
	realms := startKDC(t, keys)
	for _, test := range []struct {
		lines, property, value string
		refused                bool
	}{
		{"", "sun.security.krb5.disableReferrals", "false", false},
		{"", "sun.security.krb5.disableReferrals", "true", true},
		{"", "sun.security.krb5.maxReferrals", "0", true},
		{"[domain_realm]\nfar = " + otherRealm, "sun.security.krb5.disableReferrals", "true", false},
	} {
		i, err := NewInitiator(setUp(t, keys, realms+test.lines, nil, test.property, test.value))
		if err != nil {
			t.Fatal(err)
		}
		got, err := i.ticketFor("far")
		if test.refused && !strings.Contains(fmt.Sprint(err), "turn referrals off") || !test.refused && got.Realm != otherRealm {
			t.Errorf("%+v: got a ticket of %q and the error %v", test, got.Realm, err)
		}
	}
}
